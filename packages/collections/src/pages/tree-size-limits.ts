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
  /** A string of at least this length moves into pages when a part of it changes. It must exceed 44. */
  readonly pagedStringBytes: number;
  /** The part of such a string that one page holds. It must be at least 64, or the page map could not be spliced. */
  readonly stringPageBytes: number;
  /** Injects a bug: a sorted set trusts its index even while members are detached. */
  readonly trustsIndex?: boolean;
  /** Injects another bug: a change within a page of a string leaves the head as it is. */
  readonly skipsStringHead?: boolean;
}

export const DEFAULT_TREE_SIZE_LIMITS: TreeSizeLimits = {
  leafBytes: 1024,
  innerBytes: 2048,
  rootBytes: 2048,
  inlineBytes: 512,
  directRemovals: 128,
  pagedStringBytes: 32 * 1024,
  stringPageBytes: 2048,
};

/** Sizes for tests, with which a few dozen entries make a tree of three levels. */
export const TINY_TREE_SIZE_LIMITS_FOR_TESTS: TreeSizeLimits = {
  leafBytes: 72,
  innerBytes: 72,
  rootBytes: 72,
  inlineBytes: 40,
  directRemovals: 6,
  pagedStringBytes: 48,
  stringPageBytes: 64,
};
