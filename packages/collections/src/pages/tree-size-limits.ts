/** The sizes at which trees change their shape. They are not part of the format, and do not affect reading. */
export interface TreeSizeLimits {
  /** A larger page is split. A page below a quarter of its size is merged with a neighbour. */
  readonly leafBytes: number;
  readonly innerBytes: number;
  /** A larger root moves from the head into pages. */
  readonly rootBytes: number;
  /** A larger entry moves to an overflow page, unless the whole tree fits into the head. */
  readonly inlineBytes: number;
  /** A range of more entries is detached instead of being removed entry by entry. */
  readonly directRemovals: number;
  /** Injects a bug: a sorted set trusts its index even while members are detached. */
  readonly trustsIndex?: boolean;
}

export const DEFAULT_TREE_SIZE_LIMITS: TreeSizeLimits = {
  leafBytes: 1024,
  innerBytes: 2048,
  rootBytes: 2048,
  inlineBytes: 512,
  directRemovals: 1024,
};

/** Sizes for tests, with which a few dozen entries make a tree of three levels. */
export const TINY_TREE_SIZE_LIMITS_FOR_TESTS: TreeSizeLimits = {
  leafBytes: 72,
  innerBytes: 72,
  rootBytes: 72,
  inlineBytes: 40,
  directRemovals: 6,
};
