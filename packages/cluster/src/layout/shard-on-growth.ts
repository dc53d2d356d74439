/**
 * A ring whose operator has not chosen a layout for database 0 shards it once it has more members than replicas.
 * A label marks such a ring, so the rings of earlier releases keep their layouts.
 */
import { labelOf, withLabel } from '../topology/labels.ts';
import type { MemberChange } from '../topology/member-change.ts';
import type { ReplicationFactor } from '../topology/replication-factor.ts';
import type { Label, Topology } from '../topology/topology.ts';
import { shardingLayoutChangeRequestsOf } from './change-state.ts';

export const AUTO_SHARDED_DATABASE = 0;

export const SHARD_ON_GROWTH_LABEL: Label = { key: 'shard-on-growth', value: String(AUTO_SHARDED_DATABASE) };

export function isShardOnGrowthEnabled(topology: Topology): boolean {
  return labelOf(topology, SHARD_ON_GROWTH_LABEL.key) !== undefined;
}

/**
 * Whether a sharded database would use more of these members than an unsharded one. With counts per data centre, each
 * is judged alone, and members elsewhere store nothing.
 */
export function hasMoreMembersThanReplicas(
  members: readonly { readonly dc: string }[],
  { replicaCount, replicaCountByDc }: ReplicationFactor,
): boolean {
  if (replicaCountByDc.length === 0) return members.length > replicaCount;
  return replicaCountByDc.some((one) => members.filter(({ dc }) => dc === one.dc).length > one.replicaCount);
}

/** Whether the change is an addition whose node has yet to get its share of database 0. */
export function awaitsSharding(topology: Topology, { kind, state }: MemberChange): boolean {
  if (kind !== 'add' || state !== 'running') return false;
  return shardingLayoutChangeRequestsOf(topology).some(
    ({ db, layout }) => db === AUTO_SHARDED_DATABASE && layout === 'sharded',
  );
}

/** Whether only an operator may change the database's layout. */
export function isShardingLayoutChangeManualOnly(topology: Topology, db: number): boolean {
  return db !== AUTO_SHARDED_DATABASE || !isShardOnGrowthEnabled(topology);
}

/** Returns the next topology, in which only an operator changes the layout, or `undefined` if that holds already. */
export function withShardOnGrowthDisabled(topology: Topology): Topology | undefined {
  return isShardOnGrowthEnabled(topology) ? withLabel(topology, SHARD_ON_GROWTH_LABEL.key, undefined) : undefined;
}
