/**
 * A cursor over an array that strictly enforces the contract in `cursor.ts` on its callers:
 *
 * - Any new call may first return `CURSOR_NEEDS_DISK_READ`, and proceeds only when given exactly the requested block.
 *   With `ALWAYS_NEEDS_DISK`, every call does so, as if nothing were cached. A caller that restarts instead of resuming
 *   then never finishes.
 * - After `CURSOR_NEEDS_DISK_READ`, the caller must repeat the same call or seek.
 * - Keys and records are returned in scratch buffers that every call overwrites.
 */
import assert from 'node:assert/strict';
import { ArrayCursor, type ArrayEntry } from './array-cursor.ts';
import {
  CURSOR_AT_ENTRY,
  CURSOR_NEEDS_DISK_READ,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
} from '../../src/cursor.ts';

/** Returns how many times the next cursor call returns `CURSOR_NEEDS_DISK_READ` before it proceeds. */
export type DiskMissSchedule = () => number;

export const NEVER_NEEDS_DISK: DiskMissSchedule = () => 0;
export const ALWAYS_NEEDS_DISK: DiskMissSchedule = () => 1;

/** Returns delays that cycle through `numbers`. */
export function cyclicDiskMisses(numbers: readonly number[]): DiskMissSchedule {
  let at = 0;
  return () => {
    at += 1;
    return numbers[at % numbers.length] ?? 0;
  };
}

let wantCount = 0;

export class FlakyCursor implements Cursor {
  readonly #inner: ArrayCursor;
  readonly #delays: DiskMissSchedule;
  #scratch = new Uint8Array(0);
  #lastCall = '';
  #left = 0;
  #provided = true;
  wants: BlockRequest | undefined;
  keyBytes = new Uint8Array(0);
  keyStart = 0;
  keyEnd = 0;
  recordBytes = new Uint8Array(0);
  recordStart = 0;
  recordEnd = 0;
  calls = 0;

  constructor(entries: readonly ArrayEntry[], delays: DiskMissSchedule) {
    this.#inner = new ArrayCursor(entries);
    this.#delays = delays;
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    const own = key.slice(start, end);
    return this.#call(`seek ${own.join()}`, () => this.#inner.seek(own, 0, own.length));
  }

  next(): CursorResultCode {
    return this.#call('next', () => this.#inner.next());
  }

  provide(block: Uint8Array): void {
    assert.deepEqual(block, fakeBlockFor(this.wants), 'the block goes to the cursor that wants it');
    this.#provided = true;
  }

  #call(name: string, move: () => CursorResultCode): CursorResultCode {
    this.calls += 1;
    this.#scribble();
    const waited = this.wants !== undefined;
    const isSeek = name !== 'next';
    assert.ok(!waited || isSeek || name === this.#lastCall, 'the same call or a seek');
    if (!waited || name !== this.#lastCall) this.#left = this.#delays();
    else if (!this.#provided) return CURSOR_NEEDS_DISK_READ;
    this.#lastCall = name;
    if (this.#left > 0) return this.#wait();
    this.wants = undefined;
    const code = move();
    if (code === CURSOR_AT_ENTRY) this.#show();
    return code;
  }

  #wait(): CursorResultCode {
    this.#left -= 1;
    this.#provided = false;
    wantCount += 1;
    this.wants = {
      owner: { number: wantCount, path: 'table', seed: 0 },
      handle: { offset: wantCount, storedBytes: 1 },
    };
    return CURSOR_NEEDS_DISK_READ;
  }

  #scribble(): void {
    this.#scratch.fill(0xee);
    this.keyStart = 0;
    this.keyEnd = 0;
    this.recordStart = 0;
    this.recordEnd = 0;
  }

  #show(): void {
    const { keyBytes, recordBytes } = this.#inner;
    this.#scratch = new Uint8Array(3 + keyBytes.length + recordBytes.length + 2);
    this.#scratch.set(keyBytes, 3);
    this.#scratch.set(recordBytes, 3 + keyBytes.length);
    this.keyBytes = this.#scratch;
    this.keyStart = 3;
    this.keyEnd = 3 + keyBytes.length;
    this.recordBytes = this.#scratch;
    this.recordStart = this.keyEnd;
    this.recordEnd = this.keyEnd + recordBytes.length;
  }
}

export function fakeBlockFor(want: BlockRequest | undefined): Uint8Array {
  return Uint8Array.of((want?.handle.offset ?? 0) & 0xff, ((want?.handle.offset ?? 0) >>> 8) & 0xff);
}

const MAX_LOADS = 1000;

/** Repeats a cursor call, supplying each requested block, until it no longer returns `CURSOR_NEEDS_DISK_READ`. */
export function retryWithBlocks(cursor: Cursor, call: () => CursorResultCode): CursorResultCode {
  for (let loads = 0; loads < MAX_LOADS; loads += 1) {
    const code = call();
    if (code !== CURSOR_NEEDS_DISK_READ) return code;
    cursor.provide(fakeBlockFor(cursor.wants));
  }
  return assert.fail('a call wants blocks for ever');
}

/** Returns a copy of the cursor's current entry. */
export function entryAt(cursor: Cursor): ArrayEntry {
  return {
    key: cursor.keyBytes.slice(cursor.keyStart, cursor.keyEnd),
    record: cursor.recordBytes.slice(cursor.recordStart, cursor.recordEnd),
  };
}

/** Returns all of the cursor's entries, in order. */
export function allEntriesOf(cursor: Cursor): ArrayEntry[] {
  const entries: ArrayEntry[] = [];
  let code = retryWithBlocks(cursor, () => cursor.seek(new Uint8Array(0), 0, 0));
  for (; code === CURSOR_AT_ENTRY; code = retryWithBlocks(cursor, () => cursor.next())) entries.push(entryAt(cursor));
  return entries;
}
