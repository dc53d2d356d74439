/** Describes problems with the layout of databases, each with its remedy. */
import { sizeText } from '@torc/base/quantity-text';
import { databaseListText } from '../settings/database-list.ts';
import { type NodeStatus, UNSHARDED_PLACEMENT_CLASS } from '../status.ts';
import { type ClusterView, statusesOf } from './cluster-view.ts';

/** An unsharded database limits the ring if it has more than this share of the data or of the key accesses. */
const LIMITING_SHARE = 0.5;

/** Below these totals, the shares of a ring are not worth a note. */
const MIN_BYTES: number = 1024 * 1024;
const MIN_ACCESSES_PER_SECOND = 100;

const RECENT_ERROR_MS = 60_000;

/**
 * Reports commands that were refused across slots. They are not among the ring's problems, because scripts wait for
 * those to end, for example between the restarts of an upgrade.
 */
export function crossSlotWarnings(view: ClusterView): string[] {
  const errors = statusesOf(view).flatMap(([, { crossSlotError }]) => crossSlotError ?? []);
  const commands = new Set(errors.filter(({ ageMs }) => ageMs < RECENT_ERROR_MS).map(({ command }) => command));
  if (commands.size === 0) return [];
  return [
    `clients got CROSSSLOT errors in the last minute, from ${[...commands].sort().join(', ')}: give the keys of each command one hash tag and one database. The causes are --multi-over-slots refuse, a database with siblings, and commands such as TORC.PUT or KEYS in a transaction`,
  ];
}

export function shardingLayoutChangeProblems(closed: readonly number[]): string[] {
  if (closed.length === 0) return [];
  return [
    `database ${databaseListText(closed)} rejects commands while its layout changes: if this persists, repeat torc db shard or torc db unshard`,
  ];
}

/** Reports each unsharded database that could not double in size on this node's disk. */
export function databaseSizeProblems(node: string, { ring }: NodeStatus): string[] {
  const { unsharded = [], freeBytes = null } = ring?.databases ?? {};
  if (freeBytes === null) return [];
  return unsharded
    .filter(({ bytes }) => bytes > freeBytes)
    .map(
      ({ db, bytes }) =>
        `${node} stores ${sizeText(bytes)} of the unsharded database ${db}, and has only ${sizeText(freeBytes)} free: new nodes cannot share that database, so enlarge the disk, or run torc db shard ${db}`,
    );
}

/**
 * Reports each unsharded database that keeps the ring from using all of its nodes. That needs more nodes than
 * replicas, because until then every node stores every key.
 */
export function unshardedDatabaseWarnings({ ring, answers }: ClusterView): string[] {
  const replicaCount = ring.classes.find(({ name }) => name === UNSHARDED_PLACEMENT_CLASS)?.copies ?? Infinity;
  if (ring.members.length <= replicaCount) return [];
  const statuses = statusesOf({ answers }).map(([, status]) => status);
  const stored = statuses.flatMap((status) => status.ring?.databases.unsharded ?? []);
  const accesses = statuses.flatMap((status) => status.ring?.databases.accesses ?? []);
  const allBytes = sum(statuses.map(({ engine }) => engine.tableBytes));
  const allAccesses = sum(accesses.map(({ perSecond }) => perSecond));
  return ring.databases.unsharded.flatMap(({ db }) => {
    const bytes = sum(stored.map((one) => (one.db === db ? one.bytes : 0)));
    const perSecond = sum(accesses.map((one) => (one.db === db ? one.perSecond : 0)));
    const shares = [
      ...(allBytes >= MIN_BYTES ? shareText(bytes / allBytes, 'the data') : []),
      ...(allAccesses >= MIN_ACCESSES_PER_SECOND ? shareText(perSecond / allAccesses, 'the key accesses') : []),
    ];
    if (shares.length === 0) return [];
    return [
      `the unsharded database ${db} limits the ring: it has ${shares.join(' and ')}, but uses only ${replicaCount} of ${ring.members.length} nodes, so more nodes cannot help; torc db shows whether torc db shard ${db} is safe`,
    ];
  });
}

function shareText(share: number, whole: string): string[] {
  return share > LIMITING_SHARE ? [`${Math.round(100 * Math.min(1, share))} % of ${whole}`] : [];
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
