/** Remembers that `torc backup restore` has begun to fill some databases, so that an interruption stays visible. */
import type { Engine } from '@torc/storage/engine';
import {
  STATE_RESTORING_BACKUP_MS,
  STATE_RESTORING_DATABASES,
  STATE_RESTORING_SINCE_MS,
} from '@torc/storage/state-variable-ids';

/** A state variable has 53 bits. Higher databases share the last one. */
const LAST_BIT = 52;

/** The field names are public. */
export interface RestoreProgress {
  /** When the backup was started, in ms since 1970. */
  readonly backupMs: number;
  /** When this node was last told that the restore had begun or ended. */
  readonly sinceMs: number;
}

export interface UnfinishedRestore extends RestoreProgress {
  readonly databases: readonly number[];
}

export function unfinishedRestoreOf(engine: Engine): UnfinishedRestore | undefined {
  const mask = engine.state(STATE_RESTORING_DATABASES);
  if (mask === 0) return undefined;
  const bits = Array.from({ length: LAST_BIT + 1 }, (_, bit) => bit);
  const databases = bits.filter((bit) => Math.floor(mask / 2 ** bit) % 2 === 1);
  return { ...progressOf(engine), databases };
}

export function finishedRestoreOf(engine: Engine): RestoreProgress | undefined {
  const progress = progressOf(engine);
  return progress.backupMs === 0 || engine.state(STATE_RESTORING_DATABASES) !== 0 ? undefined : progress;
}

function progressOf(engine: Engine): RestoreProgress {
  return { backupMs: engine.state(STATE_RESTORING_BACKUP_MS), sinceMs: engine.state(STATE_RESTORING_SINCE_MS) };
}

/** A `backupMs` of 0 ends the restore of these databases. Returns false if the disk is full. */
export function noteRestore(engine: Engine, { backupMs, databases, sinceMs }: UnfinishedRestore): boolean {
  const before = unfinishedRestoreOf(engine);
  const bits = new Set(before?.databases);
  for (const db of databases) bits[backupMs === 0 ? 'delete' : 'add'](Math.min(db, LAST_BIT));
  return engine.setStates([
    [STATE_RESTORING_DATABASES, [...bits].reduce((mask, bit) => mask + 2 ** bit, 0)],
    [STATE_RESTORING_BACKUP_MS, backupMs || (before?.backupMs ?? 0)],
    [STATE_RESTORING_SINCE_MS, sinceMs],
  ]);
}
