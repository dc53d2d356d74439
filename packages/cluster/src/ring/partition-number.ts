/**
 * The number that identifies a partition within a ring. From the lowest bit up, it consists of:
 *
 * - 15 bits: the partition's index within its placement class (a group of databases with the same replication
 *   settings);
 * - 1 bit: set if the partition holds one whole database, instead of a hash range of several;
 * - the remaining bits: the index of the placement class in the topology.
 */

const CLASS_SHIFT = 16;
const UNSHARDED = 1 << 15;

/** Every partition number is below this, because a topology has at most 64 placement classes. */
export const PARTITION_NUMBER_LIMIT: number = 64 << CLASS_SHIFT;

/** Returns the number of the partition with index 0 in a placement class. The others follow consecutively. */
export function firstPartitionOfPlacementClass(classIndex: number, isUnshardedClass = false): number {
  return (classIndex << CLASS_SHIFT) + (isUnshardedClass ? UNSHARDED : 0);
}

export function placementClassIndexOf(partition: number): number {
  return partition >>> CLASS_SHIFT;
}

export function indexInPlacementClass(partition: number): number {
  return partition & (UNSHARDED - 1);
}

/** Whether the partition holds one whole database. Such a partition is never split. */
export function isUnsharded(partition: number): boolean {
  return (partition & UNSHARDED) !== 0;
}
