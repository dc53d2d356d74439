/** The status of the databases and their layouts, as plain data. The field names are public. */
import {
  databasesClosedForShardingChange,
  type ShardingLayout,
  shardingLayoutOf,
  unshardedDatabases,
} from '@torc/cluster/topology/database-layout';
import { placementClassNamed, type Bucket } from '@torc/cluster/topology/topology';
import type { FeedStatus } from '@torc/node/feed/feed-totals';
import type { DatabaseMultiSlotUsage } from '@torc/node/usage/multi-slot-usage-record';
import type { BudgetStatus } from '@torc/node/eviction/budget';
import type { Levels } from '@torc/node/levels/default-levels';
import type { KeyIndexStatus } from '@torc/storage/key-index/key-index';
import type { TorcNode } from '@torc/node/node';
import type { MemberDatabaseStatsReport } from '../databases/database-survey.ts';
import { storedDatabaseSizes, tableBytesOfDatabase } from '../databases/stored-databases.ts';
import { memberOf, type RingMember } from '../member.ts';
import { pendingMembersOf } from './pending-settings.ts';

export { SHARDING_LAYOUTS, type ShardingLayout } from '@torc/cluster/topology/database-layout';
export { placementClassIndexOf, indexInPlacementClass } from '@torc/cluster/ring/partition-number';
export { UNSHARDED_PLACEMENT_CLASS } from '@torc/cluster/topology/topology';
import type { SearchIndexStatus } from '@torc/node/search/search-indexes';

export interface DatabaseStatus {
  readonly db: number;
  readonly name: string;
  readonly layout: ShardingLayout;
  /** Whether the database rejects commands, because a change of its layout has not finished. */
  readonly isClosed: boolean;
  /**
   * The keys and the size of one replica of the database. They are estimated from the members that answered, and are
   * null if none of its replicas did.
   */
  readonly keys: number | null;
  readonly bytes: number | null;
  /** The member that leads an unsharded database, if known. Null for a sharded one, which has many leaders. */
  readonly leader: string | null;
  /** How sharding would affect the programs that use the database. Null if it is sharded. */
  readonly use: DatabaseMultiSlotUsage | null;
  /** The database's own budget, with the live bytes on the node that was asked. Absent if it shares `maxmemory`. */
  readonly cache?: Omit<BudgetStatus, 'db'>;
  /** The database's own default consistency levels. Absent if it has none. */
  readonly levels?: Partial<Levels>;
  /** The database's key index on the node that was asked. Absent if it has none. */
  readonly keyIndex?: Pick<KeyIndexStatus, 'state' | 'sizeBytes' | 'progress'>;
  /** The builds of the database's search indexes on the node that was asked. Absent if it stores none. */
  readonly searchIndexes?: readonly SearchIndexStatus[];
  /** Only in `TORC.DB LIST`. Absent if the database has no change feed, or if one of its leaders has not answered. */
  readonly feed?: FeedStatus;
  /** The members that have not confirmed the database's current levels or budget. Absent if there are none. */
  readonly pendingMembers?: readonly string[];
  /** Present while a change of the layout is unfinished. */
  readonly change?: ShardingLayoutChangeStatus;
}

/** The part of a member's status that concerns the layout of databases. */
export interface ShardingLayoutStatus {
  readonly closed: readonly number[];
  /** The unsharded databases, with their size on this member. */
  readonly unsharded: readonly { readonly db: number; readonly bytes: number }[];
  readonly freeBytes: number | null;
  /** The key accesses per second of this member's clients, for each database that has any. */
  readonly accesses: readonly { readonly db: number; readonly perSecond: number }[];
}

export interface ShardingLayoutChangeStatus {
  /** The requested layout. */
  readonly layout: ShardingLayout;
  /** Of the database's `partitions` hash ranges, `placed` are on the members that the requested layout needs. */
  readonly placed: number;
  readonly partitions: number;
  /** The reason why the change cannot take its next step, if one is known. */
  readonly obstacle: string | null;
}

/** `reports` holds the answers of the members, by actor. */
export function databaseStatus(
  member: RingMember,
  { db, name, placementClass }: Bucket,
  reports: ReadonlyMap<number, MemberDatabaseStatsReport>,
): DatabaseStatus {
  const { node, ring, router } = member;
  const { topology } = ring;
  const pendingMembers = pendingMembersOf(member, db);
  const layout = shardingLayoutOf(topology, db);
  const ofClass = placementClassNamed(topology, placementClass).placements;
  const placements = layout === 'unsharded' ? ofClass.slice(db, db + 1) : ofClass;
  const holders = placements.flatMap(({ replicas }) => replicas.filter(({ actor }) => reports.has(actor)));
  const replicaCount = holders.filter(({ rebuilding }) => !rebuilding).length / placements.length;
  const stored = [...reports.values()].flatMap((report) => report.stored.filter((one) => one.db === db));
  const perReplica = (figure: 'keys' | 'bytes'): number | null =>
    replicaCount === 0 ? null : Math.round(stored.reduce((sum, one) => sum + one[figure], 0) / replicaCount);
  const partition = layout === 'unsharded' ? router.partitionAt(db, 0) : undefined;
  const leader = partition === undefined ? undefined : router.routes.to(partition);
  return {
    db,
    name,
    layout,
    isClosed: databasesClosedForShardingChange(topology)?.databases.includes(db) === true,
    keys: perReplica('keys'),
    bytes: perReplica('bytes'),
    leader: leader === undefined ? null : ring.nameOf(leader),
    use: layout === 'unsharded' ? node.uses.of(db) : null,
    ...settingsOf(node, db),
    ...(pendingMembers.length > 0 && { pendingMembers }),
  };
}

export function shardingLayoutStatus({ databases, heat, node, ring: { topology } }: RingMember): ShardingLayoutStatus {
  return {
    closed: databasesClosedForShardingChange(topology)?.databases ?? [],
    unsharded: unshardedDatabases(topology).map((db) => ({ db, bytes: tableBytesOfDatabase(node.engine, db) })),
    freeBytes: databases.freeBytes ?? null,
    accesses: heat.survey.databaseAccesses(),
  };
}

/** The recorded uses of the unsharded databases, as far as this node knows them. */
export function unshardedDatabaseUsage(node: TorcNode): Map<number, DatabaseMultiSlotUsage> {
  const { buckets, uses } = node;
  const member = memberOf(node);
  const databases = member === undefined ? buckets.map(({ db }) => db) : unshardedDatabases(member.ring.topology);
  return new Map(databases.map((db) => [db, uses.of(db)]));
}

/** Lists the databases of a standalone node. All are unsharded, because one node runs every command. */
export function standaloneDatabases(node: TorcNode): DatabaseStatus[] {
  const { buckets, engine, uses } = node;
  const sizes = storedDatabaseSizes(
    engine,
    buckets.map(({ db }) => db),
  );
  return sizes.map(({ db, keys, bytes }, at) => {
    const { name } = buckets[at] as Bucket;
    const use = uses.of(db);
    return { db, name, layout: 'unsharded', isClosed: false, keys, bytes, leader: null, use, ...settingsOf(node, db) };
  });
}

function settingsOf(
  node: TorcNode,
  db: number,
): Pick<DatabaseStatus, 'cache' | 'levels' | 'keyIndex' | 'searchIndexes'> {
  const cache = node.evictor.status().budgets.find((budget) => budget.db === db);
  const levels = node.levels.ofDatabase(db);
  const index = node.engine.parts.keyIndex.status().find((one) => one.db === db);
  const searchIndexes = node.search.status(db);
  return {
    ...(searchIndexes.length > 0 && { searchIndexes }),
    ...(cache && { cache: { maxBytes: cache.maxBytes, policy: cache.policy, liveBytes: cache.liveBytes } }),
    ...(Object.keys(levels).length > 0 && { levels }),
    ...(index && { keyIndex: { state: index.state, sizeBytes: index.sizeBytes, progress: index.progress } }),
  };
}
