/**
 * Builds the initial cluster topology for a simulation plan. All members are active, all replicas are placed and
 * complete, and there is one database of each kind.
 */
import type { ReplicationFactor } from '@torc/cluster/topology/replication-factor';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Bucket } from '@torc/node/bucket';
import { firstTopology } from '@torc/ring/membership/first-topology';
import {
  BALLAST_DB,
  cacheDatabaseOf,
  CUSTOM_REPLICA_COUNT_DB,
  FLUSHED_DB,
  KEY_GROUP_DB,
  LWW_DB,
  SEARCH_DB,
  SECOND_TRANSACTION_DB,
  SIBLING_VALUES_DB,
} from './buckets.ts';
import { buildInitialTopology } from './cluster-world.ts';
import type { ClusterPlan, ClusterShapePlan, WorkloadPlan } from './plan.ts';

export function topologyOfPlan(
  { format, shape }: Pick<ClusterPlan, 'format' | 'shape'>,
  { eviction, flushes, keyGroups, search, smallDisks, transactions }: Partial<WorkloadPlan> = {},
): Topology {
  const { partitionBits, otherCopies, isUnsharded } = shape;
  const members = shape.members.map((member) => ({ ...member, weight: 100 }));
  const replicas = replicationFactorOfShape(shape);
  const cacheDb = cacheDatabaseOf(shape);
  const second = transactions?.secondDatabase;
  const further = [
    ...(eviction === undefined ? [] : [cacheDb, cacheDb + 1]),
    ...(second === undefined ? [] : [SECOND_TRANSACTION_DB]),
    ...(flushes === undefined ? [] : [FLUSHED_DB]),
    ...(keyGroups === undefined ? [] : [KEY_GROUP_DB]),
    ...(smallDisks === undefined ? [] : [BALLAST_DB]),
    ...(search === undefined ? [] : [SEARCH_DB]),
  ];
  const buckets: Bucket[] = [
    { name: 'default', db: LWW_DB, conflict: 'latest' },
    { name: 'all', db: SIBLING_VALUES_DB, conflict: 'siblings' },
    ...further.map((db) => ({ name: `db${db}`, db, conflict: 'latest' as const })),
  ];
  const unsharded = [
    ...(isUnsharded === true ? [LWW_DB] : []),
    ...(eviction?.isUnsharded === true ? [cacheDb] : []),
    ...(second === 'unsharded' ? [SECOND_TRANSACTION_DB] : []),
    ...(flushes?.isUnsharded === true ? [FLUSHED_DB] : []),
    ...(keyGroups?.secondDatabase === 'unsharded' ? [KEY_GROUP_DB] : []),
    ...(smallDisks?.isUnsharded === true ? [BALLAST_DB] : []),
    ...(search?.isUnsharded === true ? [SEARCH_DB] : []),
  ];
  if (format !== 1) return firstTopology('sim', members, { buckets, partitionBits, replicas, unsharded });
  const others = otherCopies === undefined ? [] : [Math.min(otherCopies, members.length)];
  return buildInitialTopology({
    members,
    partitionBits,
    classes: [
      { name: 'main', ...replicas },
      ...others.map((count) => ({ name: 'other', replicaCount: count, replicaCountByDc: [] })),
    ],
    buckets: [
      ...buckets.map((bucket) => ({ ...bucket, placementClass: 'main' })),
      ...others.map(() => ({
        name: 'other',
        db: CUSTOM_REPLICA_COUNT_DB,
        conflict: 'latest' as const,
        placementClass: 'other',
      })),
    ],
    unsharded,
    formats: 'voting',
  });
}

function replicationFactorOfShape({ members, copies, isSpread = false }: ClusterShapePlan): ReplicationFactor {
  const isOnePlace = members.every(({ dc }) => dc === copies[0]?.dc);
  return {
    replicaCount: copies.reduce((sum, one) => sum + one.copies, 0),
    replicaCountByDc: isSpread || isOnePlace ? [] : copies.map((one) => ({ dc: one.dc, replicaCount: one.copies })),
  };
}
