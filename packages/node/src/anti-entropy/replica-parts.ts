/** What both ends of a comparison need of their node. */
import type { Leadership } from '@torc/cluster/leadership';
import { arcsOf } from '@torc/cluster/merkle/tree';
import type { KeyRange } from '@torc/storage/key';
import { positionRange } from '../store/ranges.ts';

/** The partitions of the ring, as the protocol of leaders numbers them. */
export interface Partitions {
  /** There are 2^`bits` partitions in each class. */
  readonly bits: number;
  all(): Iterable<{ readonly partition: number }>;
  nameOf(partition: number): { readonly bits: number; readonly index: number };
  countedOf(partition: number): number[];
  rangesOf(partition: number): KeyRange[];
}

export interface ReplicaParts {
  partitions(): Partitions;
  /** Undefined: the protocol knows more than the disk has. */
  leadership(): Leadership | undefined;
  /** Whether records of the partition may vanish here by other means than a leader's word. */
  isUnsteady(partition: number): boolean;
}

/** The keys below some leaves of a partition's tree. */
export function rangesBelow(leaves: readonly number[], partitions: Partitions, partition: number): KeyRange[] {
  const { bits, index } = partitions.nameOf(partition);
  return arcsOf(leaves, bits, index).map(({ bucket, first, last }) => positionRange(bucket, first, last));
}
