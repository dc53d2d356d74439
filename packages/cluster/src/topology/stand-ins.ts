/** The nodes that take a partition's hints in the place of replicas that cannot be reached: Dynamo's sloppy quorum. */
import type { Placement } from './topology.ts';

/**
 * The members without a replica of the partition, in the order in which a walk along the ring meets them. Members that
 * hold no partition of the class come last. Every node gets the same order, so readers ask where writers wrote.
 */
export function standInsOf(placements: readonly Placement[], partition: number, members: readonly number[]): number[] {
  const met = new Set<number>();
  for (let step = 0; step < placements.length && met.size < members.length; step += 1) {
    for (const { actor } of placements[(partition + step) % placements.length]?.replicas ?? []) met.add(actor);
  }
  for (const actor of members) met.add(actor);
  return [...met].slice(placements[partition]?.replicas.length ?? 0);
}
