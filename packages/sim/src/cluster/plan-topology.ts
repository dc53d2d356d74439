/**
 * Builds the initial cluster topology for a simulation plan. All members are active, all replicas are placed and
 * complete, and there is one database of each kind.
 */
import { withUnshardedPlacementClass } from '@torc/cluster/moves/unsharded-class';
import { withShardingLayout } from '@torc/cluster/topology/database-layout';
import type { DcReplicaCount, Topology } from '@torc/cluster/topology/topology';
import { LWW_DB, CUSTOM_REPLICA_COUNT_DB, SIBLING_VALUES_DB } from './buckets.ts';
import { buildInitialTopology } from './cluster-world.ts';
import type { ClusterShapePlan } from './plan.ts';

export function topologyOfPlan({
  members,
  partitionBits,
  copies,
  otherCopies,
  isUnsharded,
}: ClusterShapePlan): Topology {
  const isOnePlace = members.every(({ dc }) => dc === copies[0]?.dc);
  const byDc = copies.map((one): DcReplicaCount => ({ dc: one.dc, replicaCount: one.copies }));
  const others = otherCopies === undefined ? [] : [Math.min(otherCopies, members.length)];
  const sharded = buildInitialTopology({
    members: members.map((member) => ({ ...member, weight: 100 })),
    partitionBits,
    classes: [
      { name: 'main', replicaCount: totalReplicaCount(byDc), replicaCountByDc: isOnePlace ? [] : byDc },
      ...others.map((count) => ({ name: 'other', replicaCount: count, replicaCountByDc: [] })),
    ],
    buckets: [
      { name: 'default', db: LWW_DB, conflict: 'latest', placementClass: 'main' },
      { name: 'all', db: SIBLING_VALUES_DB, conflict: 'siblings', placementClass: 'main' },
      ...others.map(() => ({
        name: 'other',
        db: CUSTOM_REPLICA_COUNT_DB,
        conflict: 'latest' as const,
        placementClass: 'other',
      })),
    ],
  });
  return isUnsharded === true
    ? withShardingLayout(withUnshardedPlacementClass(sharded), [LWW_DB], 'unsharded')
    : sharded;
}

function totalReplicaCount(copies: readonly DcReplicaCount[]): number {
  return copies.reduce((sum, each) => sum + each.replicaCount, 0);
}
