/**
 * Decides when the number of partitions doubles, and keeps commands routable meanwhile (`docs/internals/doubling.md`).
 *
 * After a split, the same partition number refers to a different range of keys. A command is therefore addressed to a
 * hash range instead of a partition. The *range id* encodes both the start and the size of that range.
 *
 * A range has the size that partitions will have after all pending splits. Its keys are therefore in one partition,
 * with a single leader, both before and after those splits. The partition of an unsharded database is never split, and
 * is a single range.
 */
import { SLOT_GROUP_BITS } from '@torc/base/position';
import { indexInPlacementClass, isUnsharded, PARTITION_NUMBER_LIMIT } from './partition-number.ts';

export const TARGET_PARTITIONS_PER_MEMBER = 16;

/** The lowest range id. It is above every partition number, so that the two are never confused. */
const FIRST_RANGE_ID = PARTITION_NUMBER_LIMIT;

interface Size {
  readonly partitionBits: number;
  readonly members: readonly unknown[];
}

/**
 * Returns the base-2 logarithm of the number of partitions that the ring should have. A slot group is never split,
 * because one half would lose its flush mark. That leaves enough partitions for the maximum of 64 members.
 */
export function targetPartitionBits(
  { members, partitionBits }: Size,
  perMember: number = TARGET_PARTITIONS_PER_MEMBER,
): number {
  const enough = Math.ceil(Math.log2(perMember * members.length));
  return Math.max(partitionBits, Math.min(enough, SLOT_GROUP_BITS));
}

/** Returns the partitions that result from splitting one partition `doublings` times, in key order. */
export function childPartitionsOf(partition: number, doublings: number): number[] {
  if (isUnsharded(partition)) return [partition];
  const index = indexInPlacementClass(partition);
  const first = partition - index + (index << doublings);
  return Array.from({ length: 1 << doublings }, (_, part) => first + part);
}

/** Returns the id of the hash range that a partition covers, in a ring of 2^`bits` partitions. */
export function hashRangeIdOf(partition: number, bits: number): number {
  return FIRST_RANGE_ID + partition + (isUnsharded(partition) ? 0 : 1 << bits);
}

export function isHashRangeId(number: number): boolean {
  return number >= FIRST_RANGE_ID;
}

/**
 * Returns the partition that contains a hash range, in a ring of 2^`bits` partitions; `undefined` if the range
 * spans several.
 */
export function partitionOfHashRange(rangeId: number, bits: number): number | undefined {
  if (isUnsharded(rangeId)) return rangeId - FIRST_RANGE_ID;
  const sized = indexInPlacementClass(rangeId);
  const rangeBits = 31 - Math.clz32(sized);
  if (rangeBits < bits) return undefined;
  return rangeId - FIRST_RANGE_ID - sized + ((sized - (1 << rangeBits)) >>> (rangeBits - bits));
}
