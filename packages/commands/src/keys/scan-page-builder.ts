/**
 * Builds one reply of SCAN from pages of keys, and gives it a short cursor if possible (`docs/internals/scan.md`).
 *
 * The readers of keys use *full* cursors, `position * 2^21 + place`. Clients often parse a cursor as a 32-bit integer,
 * or print it with Lua's 14 digits. The ring is therefore divided into 2^20 *cells*, and a reply ends with a cell. The
 * *short* cursor of cell `n` is `2n + 1`.
 *
 * 1. No short cursor is also issued as a full one. An odd full cursor within position 0 is passed by reading on.
 * 2. Releases up to 0.5 take a short cursor for one within position 0. They repeat keys, but skip none.
 * 3. A scan that has got a full cursor keeps full cursors. An older member therefore restarts it at most once.
 */
import { ringPositionOf } from '@torc/base/position';
import { CURSORS_PER_RING_POSITION, END_CURSOR, firstCursorAtRingPosition } from '@torc/ring/scan/cursor';

const CURSORS_PER_CELL: number = firstCursorAtRingPosition(2 ** 12);

/** The reads that complete a cell. With more keys than these, as in a large hash tag, the cursor is a full one. */
const EXTRA_READ_KEYS = [16, 240, 1792, 2048];
const MAX_EXTRA_BYTES: number = 1024 * 1024;

export interface KeysPage {
  /** 0 at the end of the scan. */
  readonly cursor: number;
  readonly keys: readonly Uint8Array[];
}

export class ScanPageBuilder {
  /** The full cursor and the number of keys for the next read. */
  cursor: number;
  count: number;
  readonly #start: number;
  #isShort: boolean;
  #keys: readonly Uint8Array[] = [];
  /** The first read, if it has ended within a cell. */
  #first: KeysPage | undefined;
  #extraReads = 0;
  #extraBytes = 0;

  /**
   * `cursor` is the client's. Without `mayBeShort`, the reply has a full cursor. Positions below `from` are skipped.
   */
  constructor(cursor: number, count: number, mayBeShort: boolean, from = 0) {
    const isShort = isShortCursor(cursor);
    this.cursor = Math.max(isShort ? (cursor >>> 1) * CURSORS_PER_CELL : cursor, firstCursorAtRingPosition(from));
    this.count = count;
    this.#start = this.cursor;
    this.#isShort = mayBeShort && (isShort || cursor === 0);
  }

  /** Takes the result of a read, which has a full cursor. Returns the reply, or `undefined` if another read is due. */
  add({ cursor, keys }: KeysPage): KeysPage | undefined {
    this.cursor = cursor;
    this.#keys = this.#keys.concat(keys);
    if (!this.#isShort) return this.#withFullCursor();
    if (this.#first !== undefined) return this.#completeCell(this.#first, keys);
    if (cursor === 0) return { cursor, keys };
    const cell = cellOf(cursor);
    const endsBeforeCell = cell > cellOf(this.#start) && keys.every((key) => cellOfKey(key) < cell);
    if (endsBeforeCell) return { cursor: shortCursorOf(cell), keys };
    this.#first = { cursor, keys };
    return this.#completeCell(this.#first, []);
  }

  #completeCell(first: KeysPage, added: readonly Uint8Array[]): KeysPage | undefined {
    const cell = cellOf(first.cursor);
    if (cellOf(this.cursor || END_CURSOR) > cell) {
      const keys = this.#keys.filter((key) => cellOfKey(key) <= cell);
      const isLast = this.cursor === 0 && keys.length === this.#keys.length;
      return { cursor: isLast ? 0 : shortCursorOf(cell + 1), keys };
    }
    for (const key of added) this.#extraBytes += key.length;
    const count = EXTRA_READ_KEYS[this.#extraReads];
    if (count !== undefined && this.#extraBytes < MAX_EXTRA_BYTES) {
      this.#extraReads += 1;
      this.count = count;
      return undefined;
    }
    this.#isShort = false;
    this.cursor = first.cursor;
    this.#keys = first.keys;
    return this.#withFullCursor();
  }

  #withFullCursor(): KeysPage | undefined {
    if (!isShortCursor(this.cursor)) return { cursor: this.cursor, keys: this.#keys };
    this.count = 1;
    return undefined;
  }
}

function isShortCursor(cursor: number): boolean {
  return cursor < CURSORS_PER_RING_POSITION && cursor % 2 === 1;
}

function shortCursorOf(cell: number): number {
  return 2 * cell + 1;
}

function cellOf(fullCursor: number): number {
  return Math.floor(fullCursor / CURSORS_PER_CELL);
}

function cellOfKey(key: Uint8Array): number {
  return cellOf(firstCursorAtRingPosition(ringPositionOf(key, 0, key.length)));
}
