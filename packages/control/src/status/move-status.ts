/**
 * Reports the replicas that are not on their planned nodes, according to one member's view of the topology. The field
 * names are part of the public API.
 */
import { excessiveFollowersOf } from '@torc/cluster/placement/groups/follower-counts';
import type { PlacementClassTargetReplicas } from '@torc/cluster/placement/target-placement';
import type { RingMember } from '../member.ts';

export interface MoveStatus {
  /** Partitions with more replicas than planned, because one is being copied or is about to be dropped. */
  readonly underWay: number;
  /**
   * By member name, the number of replicas that belong on that member but are temporarily held by other (spare) nodes.
   */
  readonly displaced: Readonly<Record<string, number>>;
  /**
   * By member name, the number of replicas that the member holds or is receiving as a temporary substitute (spare) for
   * another member.
   */
  readonly spares: Readonly<Record<string, number>>;
  /**
   * The number of partitions that the reporting member leads and that have a replica on a node other than the planned
   * one.
   */
  readonly ledAwayFromHome: number;
  /** The average number of followers of a leader in the target placement, if a rebalance should reduce it. */
  readonly excessiveFollowers?: number;
}

export function moveStatus({
  leaders,
  mover,
  ring,
  router,
}: Pick<RingMember, 'leaders' | 'mover' | 'ring' | 'router'>): MoveStatus {
  const { targetPlacement } = mover;
  const { classes } = ring.topology;
  const [displaced, spares] = [new Map<string, number>(), new Map<string, number>()];
  const count = (counts: Map<string, number>, actor: number): void => {
    const name = ring.nameOf(actor);
    counts.set(name, (counts.get(name) ?? 0) + 1);
  };
  let [underWay, ledAwayFromHome] = [0, 0];
  for (const { name, placements } of classes) {
    const first = leaders.partitions.numberAt(name, 0);
    const homes = targetPlacement.get(name)?.replicas ?? [];
    // With an iterator of entries, V8 deoptimizes this function again after every compilation.
    for (let partition = 0; partition < homes.length; partition += 1) {
      const home = homes[partition] as readonly number[];
      const replicas = placements[partition]?.replicas ?? [];
      if (replicas.every(({ actor }) => home.includes(actor))) continue;
      if (replicas.length > home.length) underWay += 1;
      if (first !== undefined && router.leaderOf(first + partition) === ring.actor) ledAwayFromHome += 1;
      for (const { actor } of replicas) if (!home.includes(actor)) count(spares, actor);
      for (const actor of home)
        if (!replicas.some((one) => one.actor === actor && one.counted)) count(displaced, actor);
    }
  }
  const excessiveFollowers = cachedExcessiveFollowersOf(targetPlacement.get(classes[0]?.name ?? ''));
  return {
    underWay,
    displaced: Object.fromEntries(displaced),
    spares: Object.fromEntries(spares),
    ledAwayFromHome,
    ...(excessiveFollowers !== undefined && { excessiveFollowers }),
  };
}

/** Counting followers visits every partition, and the event log asks for the status several times a second. */
const followerCounts = new WeakMap<PlacementClassTargetReplicas, number | undefined>();

function cachedExcessiveFollowersOf(targets: PlacementClassTargetReplicas | undefined): number | undefined {
  if (targets === undefined) return undefined;
  return followerCounts.getOrInsertComputed(targets, () => excessiveFollowersOf(targets.replicas));
}
