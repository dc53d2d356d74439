/**
 * Partitions are 2^`bits` equal ranges of the ring's 2^32 positions. `partitionOf` in `@torc/base/position` maps a
 * position to its partition.
 *
 * When their number doubles, partition p splits into 2p and 2p + 1. The position prefix grows by one bit, so the
 * children cover exactly the parent's range, and no key moves on disk.
 */
import { assert } from '@torc/base/assert';

/** The topology's format allows one partition per Redis slot. Rings stop splitting earlier (`doubling.ts`). */
export const MAX_PARTITION_BITS = 14;

export function partitionCount(bits: number): number {
  assert(
    Number.isInteger(bits) && bits >= 0 && bits <= MAX_PARTITION_BITS,
    `invalid number of partition bits: ${bits}`,
  );
  return 2 ** bits;
}
