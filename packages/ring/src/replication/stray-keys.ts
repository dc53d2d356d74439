/**
 * If a database changes its layout while it is empty, an outdated disk may still have its keys or pages. They are
 * *stray*: their deletion is not in the log of the partitions that they now belong to, so no catch-up would remove
 * them.
 *
 * Only the comparison of two topologies reveals them. The node therefore makes a durable note before it replaces its
 * stored topology, in case it crashes before it has discarded the affected replicas.
 */
import { DiskError } from '@torc/base/errors';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { lastShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Engine } from '@torc/storage/engine';
import { bucketsOfDatabase } from '@torc/storage/key';
import { STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS } from '@torc/storage/state-variable-ids';

/** Returns the databases that have local keys or pages, and whose layout differs between the topologies. */
export function databasesWithOldShardingLayoutKeys(engine: Engine, before: Topology, now: Topology): number[] {
  // A ring of one member keeps its keys when the layout changes.
  if (before.members.length === 1 || now.members.length === 1) return [];
  // So does a switch, after which `PersistedShardingLayoutSwitchState` tells whether the disk is outdated.
  const last = lastShardingLayoutSwitchOf(now);
  const switched = last?.epoch === lastShardingLayoutSwitchOf(before)?.epoch ? undefined : last?.db;
  return nonEmptyDatabases(engine, now).filter(
    (db) => db !== switched && shardingLayoutOf(before, db) !== shardingLayoutOf(now, db),
  );
}

export function nonEmptyDatabases(engine: Engine, { buckets }: Topology): number[] {
  return buckets
    .map(({ db }) => db)
    .filter((db) => bucketsOfDatabase(db).some((bucket) => engine.valueCount(bucket) > 0));
}

/** Call before `next` is stored. Throws a `DiskError` if the note cannot be written. */
export function markIfOldShardingLayoutKeysRemain(engine: Engine, current: Topology, next: Topology): void {
  if (
    databasesWithOldShardingLayoutKeys(engine, current, next).length === 0 ||
    engine.setState(STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS, 1)
  )
    return;
  throw new DiskError('full', '', 'cannot store a new topology because the disk is full');
}
