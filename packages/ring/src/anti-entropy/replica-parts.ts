/** The dependencies that the leader and the follower both need to compare their replicas by Merkle tree. */
import type { Leadership } from '@torc/cluster/leadership';
import { hashRangesOfLeaves } from '@torc/cluster/merkle/tree';
import { type KeyRange, keyRangeOfRingPositions } from '@torc/storage/key';

/** The part of `replication/partitions.ts` that comparisons use. */
export interface PartitionsToCompare {
  readonly bits: number;
  all(): Iterable<{ readonly partition: number }>;
  shareOf(partition: number): { readonly bits: number; readonly index: number };
  countedOf(partition: number): number[];
  rangesOf(partition: number): KeyRange[];
}

export interface ReplicaComparisonDeps {
  partitions(): PartitionsToCompare;
  /**
   * The replication protocol. Undefined after `close`, and from when a full disk rolls a log batch back until the
   * protocol restarts.
   */
  leadership(): Leadership | undefined;
  /**
   * Whether local records of the partition may disappear without the leader's involvement, because they are damaged or
   * the replica is being dropped.
   */
  mayLoseRecords(partition: number): boolean;
}

/** The key ranges covered by the given leaves of a partition's Merkle tree. */
export function rangesOfLeaves(
  leaves: readonly number[],
  partitions: PartitionsToCompare,
  partition: number,
): KeyRange[] {
  const { bits, index } = partitions.shareOf(partition);
  return hashRangesOfLeaves(leaves, bits, index).map(({ bucket, first, last }) =>
    keyRangeOfRingPositions(bucket, first, last),
  );
}
