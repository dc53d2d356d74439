/**
 * Reads a few of a database's stored keys synchronously, including those that are not durable yet. Nothing stays open
 * between calls, so a caller may be abandoned at any time.
 */
import { compareBytes } from '@torc/base/bytes';
import { isSoleTombstone, winningSiblingIsLive, winningSiblingType } from '@torc/base/record/encoded-record';
import { type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, keyRangeOfBucket } from '@torc/storage/key';
import type { DeletedRangeReader } from '@torc/storage/read/deleted-ranges';
import { keyAfterDeleted } from './record-walk.ts';

/** A batch ends after this many bytes of records. */
const MAX_BATCH_BYTES: number = 256 * 1024;

export interface StoredKey {
  /** Its bytes are a copy of the whole engine key. */
  readonly key: EngineKey;
  /** With `doubtful`, the newest version is expired or deleted, but the record still has a value or has siblings. */
  readonly state: 'live' | 'doubtful' | 'deleted';
  readonly type: ValueType;
  /** The number of deleted keys that were skipped directly before this one. */
  readonly skippedCount: number;
}

export class StoredKeyReader {
  isAtEnd = false;
  readonly #engine: Engine;
  readonly #db: number;
  /** The engine key at which the next batch starts. */
  #from: Uint8Array;
  #skipsFrom: boolean;

  /** Starts at the engine key `from`, or after it if `skipsFrom` is set. */
  constructor(engine: Engine, db: number, from: Uint8Array, skipsFrom: boolean) {
    this.#engine = engine;
    this.#db = db;
    this.#from = from;
    this.#skipsFrom = skipsFrom;
  }

  /**
   * Returns the next keys, and blocks for disk reads. It skips up to `maxSkipped` deleted keys, which is far cheaper
   * than copying them. The list is empty while the memtable is being sorted.
   */
  next(maxCount: number, maxSkipped: number, wallMs: number): StoredKey[] {
    const snapshot = this.#engine.snapshots.takeUncommitted();
    const deleted = (snapshot.deletedKeys = this.#engine.parts.deletedRanges.open());
    try {
      const cursor = snapshot.cursor(keyRangeOfBucket(this.#db), this.#engine.parts.blocks.keysOnly);
      const keys = this.#read(cursor, deleted, maxCount, maxSkipped, wallMs);
      this.#from = keys.at(-1)?.key.bytes ?? this.#from;
      this.#skipsFrom ||= keys.length > 0;
      return keys;
    } finally {
      snapshot.close();
    }
  }

  #read(
    cursor: Cursor,
    deleted: DeletedRangeReader,
    maxCount: number,
    maxSkipped: number,
    wallMs: number,
  ): StoredKey[] {
    const from = this.#from;
    const keys: StoredKey[] = [];
    let skipTo: Uint8Array | undefined;
    const next = (): CursorResultCode => (skipTo === undefined ? cursor.next() : cursor.seek(skipTo, 0, skipTo.length));
    let code = this.#move(cursor, () => cursor.seek(from, 0, from.length));
    if (code === CURSOR_AT_ENTRY && this.#skipsFrom && isAt(cursor, from)) code = this.#move(cursor, next);
    let [bytes, skipped, reported] = [0, 0, 0];
    for (; code === CURSOR_AT_ENTRY; code = this.#move(cursor, next)) {
      skipTo = keyAfterDeleted(deleted, cursor);
      bytes += cursor.keyEnd - cursor.keyStart + cursor.recordEnd - cursor.recordStart;
      // The last key is returned even if it is deleted, because the next batch starts after it.
      const isLast = skipped >= maxSkipped || bytes >= MAX_BATCH_BYTES;
      if (!isLast && isSoleTombstone(cursor.recordBytes, cursor.recordStart)) {
        skipped += 1;
        continue;
      }
      keys.push(storedKeyAt(cursor, skipped - reported, wallMs));
      reported = skipped;
      if (isLast || keys.length >= maxCount) break;
    }
    this.isAtEnd = code === CURSOR_AT_END;
    return keys;
  }

  /** Returns `CURSOR_NEEDS_DISK_READ` only if the cursor has paused. */
  #move(cursor: Cursor, move: () => CursorResultCode): CursorResultCode {
    for (;;) {
      const code = move();
      if (code !== CURSOR_NEEDS_DISK_READ || cursor.wants === undefined) return code;
      cursor.provide(this.#engine.parts.blocks.loadOwned(cursor.wants));
    }
  }
}

function isAt({ keyBytes, keyStart, keyEnd }: Cursor, key: Uint8Array): boolean {
  return compareBytes(keyBytes, keyStart, keyEnd, key, 0, key.length) === 0;
}

function storedKeyAt(
  { keyBytes, keyStart, keyEnd, recordBytes, recordStart }: Cursor,
  skippedCount: number,
  wallMs: number,
): StoredKey {
  const key = new EngineKey();
  key.pointAtEncoded(new Uint8Array(keyBytes.subarray(keyStart, keyEnd)), 0, keyEnd - keyStart);
  const isDeleted = isSoleTombstone(recordBytes, recordStart);
  const state = isDeleted ? 'deleted' : winningSiblingIsLive(recordBytes, recordStart, wallMs) ? 'live' : 'doubtful';
  return { key, state, skippedCount, type: visibleTypeOf(winningSiblingType(recordBytes, recordStart)) };
}
