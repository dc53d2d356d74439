/**
 * A cursor over a run of sorted, disjoint tables. It opens each table's cursor on reaching it and holds only one at a
 * time, so its cost does not depend on the number of tables.
 */
import { compareBytes } from '@torc/base/bytes';
import {
  CURSOR_AT_END,
  CURSOR_NEEDS_DISK_READ,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
} from '../cursor.ts';
import type { KeyBuffer } from './key-buffer.ts';
import { NO_PENDING_CURSOR_CALL, InterruptedCursorCall } from './interrupted-cursor-call.ts';
import { MergeCursor } from './merge-cursor.ts';

export interface SortedRunTable {
  /** The table's key range. Both bounds are inclusive. */
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
}

/** An empty cursor, used until the first table is opened. */
const NO_TABLE: Cursor = new MergeCursor([]);

export class SortedRunCursor<Table extends SortedRunTable> implements Cursor {
  readonly #tables: readonly Table[];
  readonly #openTable: (table: Table) => Cursor;
  #cursor: Cursor = NO_TABLE;
  /** Index of the table that `#cursor` reads, or -1 if no table has been opened yet. */
  #opened = -1;
  /** Index of the current table in `#tables`. It is out of bounds once the cursor has passed its last entry. */
  #at = -1;
  #isAtEnd = true;
  /** Whether the cursor has advanced to another table, and has not yet reached that table's first entry. */
  #crosses = false;
  readonly #interrupted = new InterruptedCursorCall();

  /**
   * `tables` must be in key order. A table's cursor may return a narrower range of keys than the table's `firstKey` and
   * `lastKey` suggest.
   */
  constructor(tables: readonly Table[], open: (table: Table) => Cursor) {
    this.#tables = tables;
    this.#openTable = open;
  }

  get keyBytes(): Uint8Array {
    return this.#cursor.keyBytes;
  }

  get keyStart(): number {
    return this.#cursor.keyStart;
  }

  get keyEnd(): number {
    return this.#cursor.keyEnd;
  }

  get recordBytes(): Uint8Array {
    return this.#cursor.recordBytes;
  }

  get recordStart(): number {
    return this.#cursor.recordStart;
  }

  get recordEnd(): number {
    return this.#cursor.recordEnd;
  }

  get wants(): BlockRequest | undefined {
    return this.#cursor.wants;
  }

  provide(block: Uint8Array): void {
    this.#cursor.provide(block);
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    const { target } = this.#interrupted;
    if (this.#interrupted.beginsSeek(key, start, end)) {
      this.#crosses = false;
      this.#at = this.#tablesBelow(target);
    }
    if (this.#tables[this.#at] === undefined) return this.#finish(CURSOR_AT_END);
    return this.#forward(this.#crosses ? this.#atFirst() : this.#open().seek(target.bytes, 0, target.end));
  }

  next(): CursorResultCode {
    if (this.#interrupted.beginsStep()) this.#crosses = false;
    if (this.#isAtEnd) return this.#finish(CURSOR_AT_END);
    return this.#forward(this.#crosses ? this.#atFirst() : this.#cursor.next());
  }

  /**
   * If the current table has no more entries, moves to the first entry of the next table that has one. `answer` is the
   * result of the last move of the current table's cursor.
   */
  #forward(answer: CursorResultCode): CursorResultCode {
    let code = answer;
    while (code === CURSOR_AT_END && this.#cross(this.#at + 1)) code = this.#atFirst();
    return this.#finish(code);
  }

  #finish(code: CursorResultCode): CursorResultCode {
    if (code === CURSOR_NEEDS_DISK_READ) return code;
    this.#interrupted.call = NO_PENDING_CURSOR_CALL;
    this.#isAtEnd = code === CURSOR_AT_END;
    return code;
  }

  /** Moves to the table at index `to`. Returns `false` if there is none. */
  #cross(to: number): boolean {
    this.#crosses = true;
    this.#at = to;
    return this.#tables[to] !== undefined;
  }

  /** Returns the current table's cursor, opening it if needed. */
  #open(): Cursor {
    if (this.#opened !== this.#at) {
      this.#cursor = this.#openTable(this.#tables[this.#at] as Table);
      this.#opened = this.#at;
    }
    return this.#cursor;
  }

  #atFirst(): CursorResultCode {
    const { firstKey } = this.#tables[this.#at] as SortedRunTable;
    return this.#open().seek(firstKey, 0, firstKey.length);
  }

  /** Returns the number of tables whose last key is below `key`. */
  #tablesBelow(key: KeyBuffer): number {
    let low = 0;
    let high = this.#tables.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const bound = (this.#tables[middle] as SortedRunTable).lastKey;
      if (compareBytes(bound, 0, bound.length, key.bytes, 0, key.end) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
