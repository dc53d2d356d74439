/**
 * Shows each record that a flush mark hides as the absent record. Skipping such records instead would make the time of
 * one step unbounded.
 */
import { readU32BigEndian } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { slotGroupOf } from '@torc/base/position';
import { ABSENT_RECORD } from '../absent-record.ts';
import { type BlockRequest, CURSOR_AT_ENTRY, type Cursor, type CursorResultCode } from '../cursor.ts';
import { databaseOfBucket, isDataBucket, readBucketFromKeyPrefix } from '../key.ts';
import { isHiddenByMark } from './mark.ts';

/** For each database with a pending mark, the stamp of each slot group's pending mark, or 0. */
export type PendingFlushStamps = ReadonlyMap<number, Float64Array>;

/** Stands for the stamp of a mark that lies in a damaged block. */
export const UNREADABLE_MARK: number = Number.POSITIVE_INFINITY;

export function hideFlushedRecords(cursor: Cursor, stamps: PendingFlushStamps): Cursor {
  return stamps.size === 0 ? cursor : new HidingCursor(cursor, stamps);
}

/** Returns the stamp of the pending mark that applies to a key or page, or 0. */
export function pendingStampAt(all: PendingFlushStamps, bucket: number, position: number): number {
  const stamps = isDataBucket(bucket) ? all.get(databaseOfBucket(bucket)) : undefined;
  const stamp = stamps?.[slotGroupOf(position)] ?? 0;
  if (stamp === UNREADABLE_MARK) throw new DamageError('a flush mark', 0, 'it lies in a damaged block');
  return stamp;
}

class HidingCursor implements Cursor {
  keyBytes: Uint8Array = ABSENT_RECORD;
  keyStart = 0;
  keyEnd = 0;
  recordBytes: Uint8Array = ABSENT_RECORD;
  recordStart = 0;
  recordEnd = 0;
  readonly #inner: Cursor;
  readonly #stamps: PendingFlushStamps;

  constructor(inner: Cursor, stamps: PendingFlushStamps) {
    this.#inner = inner;
    this.#stamps = stamps;
  }

  get wants(): BlockRequest | undefined {
    return this.#inner.wants;
  }

  provide(block: Uint8Array): void {
    this.#inner.provide(block);
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    return this.#arrive(this.#inner.seek(key, start, end));
  }

  next(): CursorResultCode {
    return this.#arrive(this.#inner.next());
  }

  #arrive(code: CursorResultCode): CursorResultCode {
    if (code !== CURSOR_AT_ENTRY) return code;
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = this.#inner;
    const bucket = readBucketFromKeyPrefix(keyBytes, keyStart);
    const stamp = pendingStampAt(this.#stamps, bucket, readU32BigEndian(keyBytes, keyStart + 2));
    const isHidden = isHiddenByMark(recordBytes, recordStart, stamp);
    this.keyBytes = keyBytes;
    this.keyStart = keyStart;
    this.keyEnd = keyEnd;
    this.recordBytes = isHidden ? ABSENT_RECORD : recordBytes;
    this.recordStart = isHidden ? 0 : recordStart;
    this.recordEnd = isHidden ? ABSENT_RECORD.length : recordEnd;
    return code;
  }
}
