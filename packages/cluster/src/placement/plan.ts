/**
 * The planner computes which members should hold which replicas. It is a pure function: the same members, in any order,
 * and the same current replicas give the same plan on every node. It reports the constraints that it cannot meet.
 *
 * Its priorities, highest first:
 * 1. A partition's replicas are on distinct hosts.
 * 2. They are spread over racks.
 * 3. They are spread over data centres.
 * 4. Each node's replica count is within one of its weighted share.
 * 5. Few replicas move, or each leader has few followers (`PlacementGoal`).
 * 6. The preference order of the replicas, which determines the leaders, is balanced over the nodes.
 *
 * With the default `PlacementGoal`, every release must compute the same plan, for two reasons. The nodes that create a
 * ring compute its first topology independently. And a ring whose members have never changed recomputes its target
 * placement instead of storing it.
 *
 * To plan for different members, different weights or twice the partitions, pass in an edited topology. Topologies are
 * immutable values, so the edit does not affect the ring unless it is committed.
 */
import { mix32 } from '@torc/base/hash';
import { seedFromNodeName } from '../ring/vnodes.ts';
import { membersInService } from '../topology/out-of-service.ts';
import { type PlacementClassWithReplicas, type Topology, UNSHARDED_PLACEMENT_CLASS } from '../topology/topology.ts';
import { balanceReplicas } from './balance.ts';
import { followersPerLeader } from './groups/follower-counts.ts';
import { groupedPlacement, regroupedPlacement } from './groups/grouped-placement.ts';
import { failureDomainsOf, type FailureDomainTree } from './failure-domains.ts';
import { assignMissingReplicas } from './fill.ts';
import { ReplicaAssignmentGrid, UNASSIGNED_REPLICA } from './grid.ts';
import { orderReplicas } from './order.ts';
import { fairShares, replicaQuotasOf } from './shares.ts';
import { violationsOf, type Violation } from './violations.ts';

export interface PlacementClassPlan {
  readonly name: string;
  /** The number of replicas per partition: the configured count, or fewer if there are too few hosts. */
  readonly width: number;
  /**
   * The planned replicas of all partitions, as a flat array of node ids. Each partition has `width` consecutive
   * entries, with the preferred leader first.
   */
  readonly replicas: Uint32Array;
  /** Each node's ideal, fractional number of replicas, by node id. The plan gives it that number rounded up or down. */
  readonly shares: ReadonlyMap<number, number>;
}

export interface Plan {
  readonly classes: readonly PlacementClassPlan[];
  readonly violations: readonly Violation[];
}

/**
 * What the planner optimizes. `few-moves` minimizes data transfers. The other two give each leader few followers
 * (`groups`): `few-partners` with at most `MAX_MOVES_FACTOR` times those transfers, and `regroup` with any number.
 */
export type PlacementGoal = 'few-moves' | 'few-partners' | 'regroup';

const MAX_MOVES_FACTOR = 2;

/** A ring with more than this multiple of the necessary followers would gain little from a limited number of moves. */
const SCATTERED_FACTOR = 3;

export function planReplicas(topology: Topology, goal: PlacementGoal = 'few-moves'): Plan {
  const violations: Violation[] = [];
  const classes = topology.classes.map((placed) => {
    const domains = failureDomainsOf(membersInService(topology), placed);
    const { grid, shares } = planClass(domains, placed, goal);
    violations.push(...violationsOf(placed, grid, shares));
    return {
      name: placed.name,
      width: domains.replicas,
      replicas: Uint32Array.from(grid.replicas, (node) => domains.nodes[node]?.actor ?? 0),
      shares: new Map(domains.nodes.map(({ actor }, node) => [actor, shares[node] as number])),
    };
  });
  return { classes, violations };
}

function planClass(
  domains: FailureDomainTree,
  placed: PlacementClassWithReplicas,
  goal: PlacementGoal,
): { grid: ReplicaAssignmentGrid; shares: Float64Array } {
  const places = new Map(domains.nodes.map(({ actor }, node) => [actor, node]));
  const held = new Int32Array(domains.nodes.length);
  const before = placed.placements.map(({ replicas }) => {
    const row = new Int32Array(replicas.length);
    for (const [place, { actor }] of replicas.entries()) {
      const node = places.get(actor) ?? UNASSIGNED_REPLICA;
      row[place] = node;
      if (node !== UNASSIGNED_REPLICA) held[node] = (held[node] as number) + 1;
    }
    return row;
  });
  // Each group of databases with the same replication settings is planned separately. Salt the tie-breaking seeds with
  // the group's name, so that the same nodes do not have their replica counts rounded up in every group.
  const salt = seedFromNodeName(placed.name);
  const seeds = Uint32Array.from(domains.nodes, ({ id }) => mix32(seedFromNodeName(id) ^ salt));
  const shares = fairShares(domains, before.length);
  const balanced = new ReplicaAssignmentGrid(
    domains,
    before,
    replicaQuotasOf(domains, before.length, shares, held, seeds),
  );
  assignMissingReplicas(balanced, seeds);
  balanceReplicas(balanced, shares, seeds);
  orderReplicas(balanced);
  // An unsharded database is too large for an optional move, and staging partitions get the targets of another class.
  if (goal === 'few-moves' || placed.name.startsWith(UNSHARDED_PLACEMENT_CLASS)) return { grid: balanced, shares };
  if (goal === 'regroup') return { grid: regroupedPlacement(balanced, shares), shares };
  if (followersPerLeader(before) > SCATTERED_FACTOR * (domains.replicas - 1)) return { grid: balanced, shares };
  return { grid: groupedPlacement(balanced, shares, MAX_MOVES_FACTOR * balanced.moveCount), shares };
}
