/**
 * The layout of the databases as the topology records it (`docs/internals/databases.md`). A *sharded* database divides
 * its keys among all partitions by hash. An *unsharded* database keeps them in one partition of its own.
 *
 * A database is *closed* while its layout changes: no member accepts commands for its keys.
 */
import { withNextEpoch } from './edits.ts';
import { labelOf, withLabel } from './labels.ts';
import { type Topology, UNSHARDED_PLACEMENT_CLASS } from './topology.ts';

export const SHARDING_LAYOUTS = ['sharded', 'unsharded'] as const;
export type ShardingLayout = (typeof SHARDING_LAYOUTS)[number];

/** The databases that release 0.2 has closed for a layout change: their numbers, `@` and an id, as in `3 4@1.5123`. */
const CLOSED = 'databases-closed';

export interface DatabasesClosedForShardingChange {
  readonly databases: readonly number[];
}

/** Whether the topology has the partitions for unsharded databases. They remain if all databases become sharded. */
export function hasUnshardedPlacementClass({ classes }: Topology): boolean {
  return classes.some(({ name }) => name === UNSHARDED_PLACEMENT_CLASS);
}

export function unshardedDatabases({ buckets }: Topology): number[] {
  return buckets.filter(({ placementClass }) => placementClass === UNSHARDED_PLACEMENT_CLASS).map(({ db }) => db);
}

export function shardingLayoutOf(topology: Topology, db: number): ShardingLayout {
  return unshardedDatabases(topology).includes(db) ? 'unsharded' : 'sharded';
}

/**
 * Returns the next topology, in which the databases have this layout. No data moves. For `unsharded`, the topology must
 * already have the partitions of unsharded databases (`withUnshardedPlacementClass`).
 */
export function withShardingLayout(topology: Topology, databases: readonly number[], layout: ShardingLayout): Topology {
  const placementClass = layout === 'unsharded' ? UNSHARDED_PLACEMENT_CLASS : (topology.classes[0]?.name ?? '');
  const changes = (db: number): boolean => databases.includes(db) && shardingLayoutOf(topology, db) !== layout;
  const buckets = topology.buckets.map((bucket) => (changes(bucket.db) ? { ...bucket, placementClass } : bucket));
  return withNextEpoch(topology, { buckets });
}

export function databasesClosedForShardingChange(topology: Topology): DatabasesClosedForShardingChange | undefined {
  const [databases] = labelOf(topology, CLOSED)?.split('@') ?? [];
  return databases === undefined ? undefined : { databases: databases.split(' ').map(Number) };
}

/** Returns the next topology, in which no database is closed. */
export function withDatabasesReopened(topology: Topology): Topology {
  return withLabel(topology, CLOSED, undefined);
}
