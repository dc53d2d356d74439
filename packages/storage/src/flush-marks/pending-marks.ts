/** A copy in memory of the pending flush marks, in which the mark of any key is found by two array accesses. */
import { SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import { type Cursor, CURSOR_AT_END, CURSOR_AT_ENTRY, type CursorResultCode } from '../cursor.ts';
import { databaseOfBucket, EngineKey, isFlushMarkBucket } from '../key.ts';
import type { PendingFlushStamps } from './hiding-cursor.ts';
import { FLUSH_MARKS_RANGE, keyCountOfMark, pendingStampOfMark } from './mark.ts';

export class FlushedDatabase {
  /** By slot group. The stamp is 0 if the slot group has no pending mark. */
  stamps: Float64Array = new Float64Array(SLOT_GROUP_COUNT);
  readonly keyCounts: Float64Array = new Float64Array(SLOT_GROUP_COUNT);
  /** The sum of `keyCounts`. */
  keyCount = 0;
  pendingGroups = 0;
  /** Continues `keyCounts` for the slot groups whose marks have finished. It is not stored, and ignores rollbacks. */
  readonly finishedKeyCounts: Float64Array = new Float64Array(SLOT_GROUP_COUNT);
  /** The sum of `finishedKeyCounts`. */
  finishedKeyCount = 0;
  /** The log batch that last changed a stamp, or 0 if no stamp has changed since the start. */
  batch = 0;
  /** Whether a snapshot uses `stamps`, which must then be copied before a change. */
  isShared = false;

  addFinishedKeys(group: number, count: number): void {
    this.finishedKeyCounts[group] = (this.finishedKeyCounts[group] as number) + count;
    this.finishedKeyCount += count;
  }
}

export class PendingMarks {
  readonly databases: Map<number, FlushedDatabase> = new Map();

  set(db: number, group: number, stamp: number, keyCount: number, batch: number): void {
    let database = this.databases.get(db);
    if (database === undefined && stamp === 0) return;
    if (database === undefined) this.databases.set(db, (database = new FlushedDatabase()));
    if (stamp !== 0) database.addFinishedKeys(group, -(database.finishedKeyCounts[group] as number));
    else if (batch !== 0) database.addFinishedKeys(group, database.keyCounts[group] as number);
    database.keyCount += keyCount - (database.keyCounts[group] as number);
    database.keyCounts[group] = keyCount;
    const before = database.stamps[group] as number;
    if (before === stamp) return;
    if (database.isShared) database.stamps = database.stamps.slice();
    database.isShared = false;
    database.stamps[group] = stamp;
    database.batch = Math.max(database.batch, batch);
    database.pendingGroups += Number(stamp !== 0) - Number(before !== 0);
    if (database.pendingGroups === 0) this.databases.delete(db);
  }

  /** Adds all marks that `cursor` shows. `provide` must load the block that the cursor wants, if any. */
  addStored(cursor: Cursor, provide: (cursor: Cursor) => void): void {
    const { from } = FLUSH_MARKS_RANGE;
    const key = new EngineKey();
    const isAtMark = (move: () => CursorResultCode): boolean => {
      for (let code = move(); code !== CURSOR_AT_ENTRY; code = move()) {
        if (code === CURSOR_AT_END) return false;
        if (cursor.wants !== undefined) provide(cursor);
      }
      return isFlushMarkBucket(key.pointAtEncoded(cursor.keyBytes, cursor.keyStart, cursor.keyEnd).bucket);
    };
    for (let more = isAtMark(() => cursor.seek(from, 0, from.length)); more; more = isAtMark(() => cursor.next())) {
      const { recordBytes, recordStart } = cursor;
      const stamp = pendingStampOfMark(recordBytes, recordStart);
      this.set(
        databaseOfBucket(key.bucket),
        slotGroupOf(key.position),
        stamp,
        keyCountOfMark(recordBytes, recordStart),
        0,
      );
    }
  }

  /** Returns the present stamps. Later changes do not affect the result. */
  share(): PendingFlushStamps {
    if (this.databases.size === 0) return NO_PENDING_FLUSHES;
    for (const database of this.databases.values()) database.isShared = true;
    return new Map(Array.from(this.databases, ([db, { stamps }]) => [db, stamps]));
  }
}

export const NO_PENDING_FLUSHES: PendingFlushStamps = new Map();
