/** A cursor over a small, possibly empty array of entries. It never needs a disk read. */
import { compareBytes } from '@torc/base/bytes';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
} from '../../src/cursor.ts';

export interface ArrayEntry {
  readonly key: Uint8Array;
  readonly record: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);

export class ArrayCursor implements Cursor {
  readonly #entries: readonly ArrayEntry[];
  /** The index of the current entry: -1 before the first entry, and the array's length after the last. */
  #at = -1;

  /** `entries` must be sorted by key, without duplicates. */
  constructor(entries: readonly ArrayEntry[]) {
    this.#entries = entries;
  }

  get keyBytes(): Uint8Array {
    return this.#entries[this.#at]?.key ?? NO_BYTES;
  }

  get keyStart(): number {
    return 0;
  }

  get keyEnd(): number {
    return this.keyBytes.length;
  }

  get isAtEntry(): boolean {
    return this.#entries[this.#at] !== undefined;
  }

  get recordBytes(): Uint8Array {
    return this.#entries[this.#at]?.record ?? NO_BYTES;
  }

  get recordStart(): number {
    return 0;
  }

  get recordEnd(): number {
    return this.recordBytes.length;
  }

  get wants(): BlockRequest | undefined {
    return undefined;
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    return this.#goTo(this.#firstFrom(key, start, end));
  }

  next(): CursorResultCode {
    return this.#isAtEntry() ? this.#goTo(this.#at + 1) : CURSOR_AT_END;
  }

  provide(): void {}

  #isAtEntry(): boolean {
    return this.#at >= 0 && this.#at < this.#entries.length;
  }

  #goTo(at: number): CursorResultCode {
    this.#at = at;
    return this.#isAtEntry() ? CURSOR_AT_ENTRY : CURSOR_AT_END;
  }

  /** Returns the index of the first entry whose key is at or above `key`. */
  #firstFrom(key: Uint8Array, start: number, end: number): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = (this.#entries[middle] as ArrayEntry).key;
      if (compareBytes(other, 0, other.length, key, start, end) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
