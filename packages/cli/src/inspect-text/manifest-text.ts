/** Formats the report of `torc inspect` on a manifest: its resulting state, and each edit. */
import { databaseOfBucket, isFeedBucket, isFlushMarkBucket, isRowBucket } from '@torc/storage/key';
import type { ManifestContents, VersionEdit } from '@torc/storage/manifest/edit';
import type { ManifestReport } from '@torc/storage/inspect/manifest-report';
import {
  STATE_BOOT_COUNT,
  STATE_CONFIRMED_EVICTION,
  STATE_CONFIRMED_FUNCTIONS,
  STATE_CONFIRMED_INDEXES,
  STATE_CONFIRMED_LEVELS,
  STATE_CONFIRMED_USERS,
  STATE_DATA_LOSS_MS,
  STATE_DATA_LOSS_PARTITIONS,
  STATE_EXPIRY_CLOCK_MS,
  STATE_FIRST_RETAINED_SEGMENT,
  STATE_HLC_STAMP_CEILING,
  STATE_INDEX_ROWS_IN_DOUBT,
  STATE_LAST_BACKUP_MS,
  STATE_LAST_BOOT_THAT_RECORDED_DB_USE,
  STATE_LAST_LOSS_AT_START,
  STATE_LAST_LOSS_IN_RING,
  STATE_LAST_LOSS_WITH_RENEWED_FEEDS,
  STATE_LAST_RECOVERY_POINT_MS,
  STATE_MAX_PEER_HLC_STAMP,
  STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS,
  STATE_RESTORE_COPY_MS,
  STATE_RESTORE_DROPPED_INTENTS,
  STATE_RESTORE_DROPPED_REPLICAS,
  STATE_RESTORE_EPOCH,
  STATE_RESTORE_HORIZON_MS,
  STATE_RESTORE_MS,
  STATE_RESTORE_PLACEMENT_HASH,
  STATE_RESTORING_BACKUP_MS,
  STATE_RESTORING_DATABASES,
  STATE_RESTORING_SINCE_MS,
  STATE_SHARDING_LAYOUT_SWITCH_PROGRESS,
  STATE_STORE_ID,
  STATE_SYNCS_PERIODICALLY,
  STATE_VERSION_VECTOR_ACTOR_ID,
} from '@torc/storage/state-variable-ids';
import { countWithNounText, renderTable, sizeCell, sizeText } from '../table.ts';
import { colourText } from '../terminal.ts';

const STATE_TEXTS: ReadonlyMap<number, string> = new Map([
  [STATE_HLC_STAMP_CEILING, 'stamp ceiling'],
  [STATE_BOOT_COUNT, 'boot'],
  [STATE_VERSION_VECTOR_ACTOR_ID, 'actor'],
  [STATE_EXPIRY_CLOCK_MS, 'wall clock'],
  [STATE_MAX_PEER_HLC_STAMP, 'highest peer stamp'],
  [STATE_FIRST_RETAINED_SEGMENT, 'log kept from segment'],
  [STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS, 'may have keys of an earlier layout'],
  [STATE_LAST_BACKUP_MS, 'last backup (ms)'],
  [STATE_LAST_RECOVERY_POINT_MS, 'last recovery point (ms)'],
  [STATE_RESTORE_MS, 'restored at (ms)'],
  [STATE_RESTORE_COPY_MS, 'restored copy taken at (ms)'],
  [STATE_RESTORE_HORIZON_MS, 'horizon of that copy (ms)'],
  [STATE_RESTORE_EPOCH, 'epoch of that copy'],
  [STATE_RESTORE_DROPPED_INTENTS, 'intents dropped in the restore'],
  [STATE_RESTORE_DROPPED_REPLICAS, 'replicas dropped in the restore'],
  [STATE_RESTORING_BACKUP_MS, 'last restored backup (ms)'],
  [STATE_RESTORING_DATABASES, 'databases being restored (bits)'],
  [STATE_RESTORING_SINCE_MS, 'that restore began or ended (ms)'],
  [STATE_CONFIRMED_LEVELS, 'digest of the confirmed levels'],
  [STATE_CONFIRMED_EVICTION, 'digest of the confirmed eviction settings'],
  [STATE_CONFIRMED_USERS, 'digest of the confirmed users'],
  [STATE_CONFIRMED_FUNCTIONS, 'digest of the confirmed libraries'],
  [STATE_CONFIRMED_INDEXES, 'digest of the confirmed search indexes'],
  [STATE_RESTORE_PLACEMENT_HASH, 'hash of its placements'],
  [STATE_STORE_ID, 'store id for backups'],
  [STATE_LAST_BOOT_THAT_RECORDED_DB_USE, 'uses recorded up to boot'],
  [STATE_SHARDING_LAYOUT_SWITCH_PROGRESS, 'last switch of a layout'],
  [STATE_DATA_LOSS_MS, 'loss of only replicas (ms)'],
  [STATE_DATA_LOSS_PARTITIONS, 'partitions in that loss'],
  [STATE_LAST_LOSS_IN_RING, 'last loss of writes in the ring'],
  [STATE_LAST_LOSS_AT_START, 'last possible loss found at a start'],
  [STATE_SYNCS_PERIODICALLY, 'started with --sync-every'],
  [STATE_LAST_LOSS_WITH_RENEWED_FEEDS, 'last loss with renewed feeds'],
  [STATE_INDEX_ROWS_IN_DOUBT, 'search indexes need a new build'],
]);

export function manifestText(report: ManifestReport): string {
  const { reading } = report;
  if (reading === undefined) return manifestSummaryText(report);
  const rows = reading.entries.map(({ frame, offset, sizeBytes, syncedBytes, edit }) => {
    return { FRAME: frame, AT: offset, SIZE: sizeCell(sizeBytes), 'SYNCED TO': syncedBytes, CHANGES: editText(edit) };
  });
  return `${manifestSummaryText(report)}\n${renderTable(rows)}`;
}

export function manifestSummaryText({ path, problem, reading, contents, misfit }: ManifestReport): string {
  if (reading === undefined) return `${path}  ${colourText('red', problem ?? 'it cannot be read')}\n`;
  const edits = countWithNounText(Math.max(0, reading.entries.length - 1), 'edit');
  const ends = {
    closed: 'closed cleanly',
    whole: 'not closed',
    torn: 'torn tail',
    damaged: colourText('red', 'damaged'),
  };
  const lines = [`${path}  ${sizeText(reading.fileBytes)}, a snapshot and ${edits}, ${ends[reading.end]}`];
  for (const wrong of [reading.damage?.message, misfit]) if (wrong !== undefined) lines.push(colourText('red', wrong));
  if (contents !== undefined) lines.push(...contentsLines(contents));
  return lines.map((line) => `${line}\n`).join('');
}

function contentsLines({ tables, logFloor, nextTable, state, cleanEnd, counts }: ManifestContents): string[] {
  const numbers = [...state].map(
    ([name, value]) => `${STATE_TEXTS.get(name) ?? `entry ${name}`} ${stateText(name, value)}`,
  );
  const values = [...counts].map(([bucket, count]) => {
    if (isFeedBucket(bucket)) return `${count} records of the change feed of database ${databaseOfBucket(bucket)}`;
    if (isRowBucket(bucket)) return `${count} records of the search indexes of database ${databaseOfBucket(bucket)}`;
    if (isFlushMarkBucket(bucket)) return `${count} pending flush marks in database ${databaseOfBucket(bucket)}`;
    return `${count} in database ${bucket}`;
  });
  return [
    `${countWithNounText(tables.size, 'table')}, next table number ${nextTable}; log replay starts at segment ${logFloor}`,
    `node state before log replay: ${numbers.length === 0 ? 'none' : numbers.join(', ')}`,
    `number of keys before log replay: ${values.length === 0 ? 'none' : values.join(', ')}`,
    ...(cleanEnd === undefined
      ? []
      : [`stopped cleanly: the log ends in segment ${cleanEnd.segment} at byte ${cleanEnd.endBytes}`]),
  ];
}

function stateText(name: number, value: number): string {
  return name === STATE_EXPIRY_CLOCK_MS && Math.abs(value) < 8.64e15 ? new Date(value).toISOString() : String(value);
}

function editText(edit: VersionEdit): string {
  const { put = [], removed = [], logFloor, nextTable, state, counts, countChanges } = edit;
  const parts: string[] = [];
  for (const { meta, rank, holes, damaged } of put) {
    const facts = [`run ${rank}`];
    if (holes.length > 0) facts.push(countWithNounText(holes.length, 'hole'));
    if (damaged.length > 0) facts.push(`${damaged.length} damaged`);
    parts.push(`+${meta.number} (${facts.join(', ')})`);
  }
  for (const number of removed) parts.push(`-${number}`);
  if (logFloor !== undefined) parts.push(`log from ${logFloor}`);
  if (nextTable !== undefined) parts.push(`next ${nextTable}`);
  if (state !== undefined) parts.push(countWithNounText(state.size, 'state value'));
  if (counts !== undefined) parts.push('key counts');
  if (countChanges !== undefined) parts.push('key count changes');
  return parts.join(' ');
}
