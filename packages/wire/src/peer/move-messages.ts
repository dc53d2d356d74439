/** The messages by which the node that moves replicas asks the members. */
import type { Reply, Request } from './envelope.ts';

/** In this order from 1 in the format. */
export const ROOMS = ['enough', 'little', 'none'] as const;

/** Only nodes with the feature `moves` get it. */
export interface Survey extends Request {
  readonly kind: 'survey';
  /** As the messages about leaders number them: u32 each. */
  readonly partitions: readonly number[];
}

export interface ServedPartition {
  readonly partition: number;
  /** The placement number of its term: u32. */
  readonly placement: number;
  /** The sender, and the followers that have joined it: u32 each. */
  readonly caughtUp: readonly number[];
}

export interface Surveyed extends Reply {
  readonly kind: 'surveyed';
  /** Whether the sender's disk can take further replicas. */
  readonly room: (typeof ROOMS)[number];
  /** It has a copy from before there were leaders, with writes that no other replica may have. */
  readonly hasOldCopies: boolean;
  /** Of the partitions that were asked for. */
  readonly served: readonly ServedPartition[];
}

/** Only nodes with the feature `members` get it. */
export interface TakeStock extends Request {
  readonly kind: 'take-stock';
  readonly partitions: readonly number[];
}

/** A whole copy, and the placement number of the last term that it has followed or led: u32 each. */
export interface ReachedPlacement {
  readonly partition: number;
  readonly placement: number;
}

export interface Stock extends Reply {
  readonly kind: 'stock';
  /** In the sender's tables and memtables, and free on its disk: u53 each. */
  readonly storedBytes: number;
  readonly freeBytes: number;
  /** The id of the change by which the sender leaves, if it has no replica and no hint, and takes none. Else 0: u32. */
  readonly drainedFor: number;
  /** Of the partitions that were asked for. */
  readonly reached: readonly ReachedPlacement[];
}
