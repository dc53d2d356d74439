/** Chooses the nodes that store a partition's hints in place of unreachable replicas: Dynamo's sloppy quorum. */
import type { PartitionPlacement } from './topology.ts';

/**
 * Returns the members that have no replica of the partition, in the order in which they are chosen to store its hinted
 * writes. The order comes from visiting the following partitions around the ring and listing each member when it first
 * appears. Members without any replica come last. Every node computes the same order, so a read looks for hints on the
 * nodes where a write stored them.
 */
export function hintStandInMembersOf(
  placements: readonly PartitionPlacement[],
  partition: number,
  members: readonly number[],
): number[] {
  const met = new Set<number>();
  for (let step = 0; step < placements.length && met.size < members.length; step += 1) {
    for (const { actor } of placements[(partition + step) % placements.length]?.replicas ?? []) met.add(actor);
  }
  for (const actor of members) met.add(actor);
  return [...met].slice(placements[partition]?.replicas.length ?? 0);
}
