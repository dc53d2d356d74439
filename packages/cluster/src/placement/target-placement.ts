/**
 * The target placement (*home*) of each partition: its replicas when all members are up and no move is in progress. It
 * is stored in the topology. The oldest formats lack it, so every node derives it from the planner.
 */
import { type FailureDomainTree, failureDomainsOf } from './failure-domains.ts';
import { plannedReplicasOf } from './moves.ts';
import { type PlacementGoal, planReplicas } from './plan.ts';
import { membersInService } from '../topology/out-of-service.ts';
import {
  allowsMembershipChanges,
  MIN_FORMAT_FOR_MEMBER_CHANGES,
  type Member,
  type PlacementClassWithReplicas,
  type Topology,
} from '../topology/topology.ts';

/**
 * The penalty score for placing two replicas of a partition on one host. It is larger than any penalty for an uneven
 * spread over racks or data centres.
 */
const SHARED_HOST = 1000;

export interface PlacementClassTargetReplicas {
  /** The node ids of each partition's target replicas, in preference order. */
  readonly replicas: readonly (readonly number[])[];
  readonly domains: FailureDomainTree;
  /** Maps a member's id to its index in `domains.nodes`. Members that may not hold replicas are absent. */
  readonly nodeOf: ReadonlyMap<number, number>;
}

/**
 * The target replicas of each placement class (a group of databases with the same replication settings), by class name.
 */
export type TargetPlacement = ReadonlyMap<string, PlacementClassTargetReplicas>;

export function targetPlacementOf(topology: Topology): TargetPlacement {
  return new Map(
    withTargetPlacement(topology).classes.map((placed) => {
      const domains = failureDomainsOf(membersInService(topology), placed);
      const nodeOf = new Map(domains.nodes.map(({ actor }, node) => [actor, node]));
      return [placed.name, { replicas: placed.homes ?? [], domains, nodeOf }];
    }),
  );
}

/**
 * Upgrades a topology so that it stores each partition's target replicas explicitly. Membership changes need this
 * stored list. The topology's epoch is unchanged.
 */
export function withTargetPlacement(topology: Topology): Topology {
  if (allowsMembershipChanges(topology)) return topology;
  const unplaced = topology.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map(() => ({ number: 0, replicas: [] })),
  }));
  const first = planTargetReplicas({ ...topology, classes: unplaced }, 'few-moves');
  const classes = topology.classes.map((placed, at) => ({ ...placed, homes: first[at]?.homes ?? [] }));
  return { ...topology, formatNumber: MIN_FORMAT_FOR_MEMBER_CHANGES, classes, changes: [], labels: [] };
}

/** Plans the target replicas of all partitions for the current members, starting from the current replicas. */
export function planTargetReplicas(topology: Topology, goal: PlacementGoal): PlacementClassWithReplicas[] {
  const plan = planReplicas(topology, goal);
  return topology.classes.map((placed, at) => {
    const planned = plan.classes[at] as (typeof plan.classes)[0];
    // The planner finds no node for partitions that are restricted to a data centre that is out of service. So if it
    // found none and some members are out of service, keep the partitions' current target replicas.
    if (
      planned.width === 0 &&
      placed.homes !== undefined &&
      membersInService(topology).length < topology.members.length
    )
      return placed;
    return { ...placed, homes: placed.placements.map((_, partition) => plannedReplicasOf(planned, partition)) };
  });
}

/**
 * Scores how badly these replicas violate the planner's spread over data centres, racks and hosts. 0 is no violation.
 */
export function replicaSpreadPenalty({ domains }: PlacementClassTargetReplicas, holders: readonly Member[]): number {
  let sum = SHARED_HOST * (holders.length - new Set(holders.map(({ host }) => host)).size);
  for (const dc of domains.root.children) {
    const inDc = holders.filter((holder) => holder.dc === dc.name);
    sum += Math.max(dc.low - inDc.length, inDc.length - dc.high, 0);
    for (const { name, low, high } of dc.children) {
      const { length } = inDc.filter(({ rack }) => rack === name);
      sum += Math.max(low - length, length - high, 0);
    }
  }
  return sum;
}
