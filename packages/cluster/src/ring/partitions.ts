/**
 * Partitions: 2^`bits` equal arcs of the ring of 2^32 positions. Which one a position belongs to is
 * `partitionOf` in `@torc/base/position`.
 *
 * When their number doubles, partition p becomes 2p and 2p + 1: a prefix of the position grows by one bit, so the children
 * cover exactly what the parent covered, and no key changes its place on disk.
 */
import { assert } from '@torc/base/assert';

/** 16384 partitions: one for each of Redis's slots, which no partition ever splits. */
export const MAX_PARTITION_BITS = 14;

export function partitionCount(bits: number): number {
  assert(
    Number.isInteger(bits) && bits >= 0 && bits <= MAX_PARTITION_BITS,
    `partitions: not a power that can be: ${bits}`,
  );
  return 2 ** bits;
}
