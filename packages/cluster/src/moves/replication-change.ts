/**
 * The topology edits that change the replication factor (`docs/internals/moves.md`). They change only the factor and
 * the target placement. Quorums follow each partition's actual replicas, which moves then add or drop one at a time.
 */
import { failureDomainsOf } from '../placement/failure-domains.ts';
import type { PlacementGoal } from '../placement/plan.ts';
import { planTargetReplicas } from '../placement/target-placement.ts';
import type { MemberChange } from '../topology/member-change.ts';
import { membersInService } from '../topology/out-of-service.ts';
import { formatReplicationFactor, type ReplicationFactor } from '../topology/replication-factor.ts';
import type { Topology } from '../topology/topology.ts';
import { requireValidTopology } from '../topology/validation.ts';
import { unfinishedReplicationChange } from './unfinished-member-changes.ts';

export interface ReplicationChangeReversal {
  /** The change in its new state. */
  readonly change: MemberChange;
  /** The factor that it now leads to. */
  readonly factor: ReplicationFactor;
  readonly warning: string;
}

/** Gives all databases the factor, and plans their replicas. The epoch is unchanged. */
export function withReplicationFactor(
  topology: Topology,
  factor: ReplicationFactor,
  goal: PlacementGoal = 'few-moves',
): Topology {
  const { replicaCount, replicaCountByDc } = factor;
  const next = requireValidTopology({
    ...topology,
    classes: topology.classes.map((placed) => ({ ...placed, replicaCount, replicaCountByDc })),
  });
  return { ...next, classes: planTargetReplicas(next, goal) };
}

/** Returns how many of the factor's replicas the members can hold. */
export function placeableReplicaCount(topology: Topology, factor: ReplicationFactor): number {
  return failureDomainsOf(membersInService(topology), { name: '', ...factor }).replicas;
}

/**
 * Decides whether the open change of the factor must turn back now that a data centre is out of service. It must if the
 * members cannot hold all replicas of the factor that it leads to, and can hold more of the one that it comes from.
 * Otherwise it would drop healthy replicas in favour of ones that cannot be built.
 */
export function neededReversalOf(topology: Topology): ReplicationChangeReversal | undefined {
  const change = unfinishedReplicationChange(topology);
  if (change?.factors === undefined) return undefined;
  const { from, to } = change.factors;
  const resumes = change.state === 'cancelling';
  const [origin, target] = resumes ? [to, from] : [from, to];
  const placeable = placeableReplicaCount(topology, target);
  if (placeable >= Math.min(target.replicaCount, placeableReplicaCount(topology, origin))) return undefined;
  return {
    change: { ...change, state: resumes ? 'running' : 'cancelling' },
    factor: origin,
    warning: `change ${change.id} will be ${resumes ? 'resumed' : 'cancelled'}, and the replication factor will be ${formatReplicationFactor(origin)}: ${formatReplicationFactor(target)} would keep only ${placeable} of its ${target.replicaCount} replicas`,
  };
}

/** Says why the members cannot hold all of the factor's replicas, or returns `undefined` if they can. */
export function hostShortageOf(topology: Topology, factor: ReplicationFactor): string | undefined {
  const hosts = placeableReplicaCount(topology, factor);
  if (hosts === factor.replicaCount) return undefined;
  const dcs = new Set(membersInService(topology).map(({ dc }) => dc));
  for (const wanted of factor.replicaCountByDc) {
    const { dc, replicaCount } = wanted;
    if (!dcs.has(dc))
      return `no member is in service in data centre ${dc}: add its nodes first, or choose from ${[...dcs].sort().join(', ')}`;
    const inDc = placeableReplicaCount(topology, { replicaCount, replicaCountByDc: [wanted] });
    if (inDc < replicaCount)
      return `each replica needs its own host, and ${dc} has only ${inDc} of ${replicaCount}: add nodes there first`;
  }
  return `each replica needs its own host, and the ring has only ${hosts} of ${factor.replicaCount}: add nodes first`;
}
