/**
 * Builds the initial cluster topology for a simulation plan. All members are active, all replicas are placed and
 * complete, and there is one database of each kind.
 */
import type { DcReplicaCount, Topology } from '@torc/cluster/topology/topology';
import { cacheDatabaseOf, LWW_DB, CUSTOM_REPLICA_COUNT_DB, SIBLING_VALUES_DB } from './buckets.ts';
import { buildInitialTopology } from './cluster-world.ts';
import type { ClusterShapePlan, EvictionWorkloadPlan } from './plan.ts';

export function topologyOfPlan(shape: ClusterShapePlan, eviction?: EvictionWorkloadPlan): Topology {
  const { members, partitionBits, copies, otherCopies, isUnsharded } = shape;
  const cacheDb = cacheDatabaseOf(shape);
  const ofEviction = eviction === undefined ? [] : [cacheDb, cacheDb + 1];
  const isOnePlace = members.every(({ dc }) => dc === copies[0]?.dc);
  const byDc = copies.map((one): DcReplicaCount => ({ dc: one.dc, replicaCount: one.copies }));
  const others = otherCopies === undefined ? [] : [Math.min(otherCopies, members.length)];
  return buildInitialTopology({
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
      ...ofEviction.map((db) => ({ name: `db${db}`, db, conflict: 'latest' as const, placementClass: 'main' })),
    ],
    unsharded: [...(isUnsharded === true ? [LWW_DB] : []), ...(eviction?.isUnsharded === true ? [cacheDb] : [])],
  });
}

function totalReplicaCount(copies: readonly DcReplicaCount[]): number {
  return copies.reduce((sum, each) => sum + each.replicaCount, 0);
}
