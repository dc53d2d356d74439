/**
 * Builds one reply of SCAN from pages of keys, and gives it a short cursor if possible (`docs/internals/scan.md`).
 *
 * The readers of keys use *full* cursors, `position * 2^21 + place`. Clients often parse a cursor as a 32-bit integer,
 * or print it with Lua's 14 digits. The ring is therefore divided into 2^20 *cells*, and a reply ends with a cell. The
 * *short* cursor of cell `n` is `2n + 1`.
 *
 * 1. No short cursor is also issued as a full one. An odd full cursor within position 0 is passed by reading on.
 * 2. A scan that has got a full cursor keeps full cursors.
 * 3. If the pattern has a hash tag, the cursor is *relative*: an even number that omits the position. Release 0.6
 *    restarts the tag at such a cursor. So does a reader with the other order, which then ends its reply with the cell.
 */
import { ringPositionOf } from '@torc/base/position';
import {
  CURSORS_PER_RING_POSITION,
  END_CURSOR,
  firstCursorAtRingPosition,
  isLocalCursor,
} from '@torc/node/store/scan-cursor';

const CURSORS_PER_CELL: number = firstCursorAtRingPosition(2 ** 12);

/** A page from the key index ends with a group of cells. The offset keeps the groups' ends off those of partitions. */
const CELLS_PER_GROUP = 256;
const GROUP_OFFSET = 127;
const MAX_GROUP_EXCESS = 64;

/** The reads that complete a cell. With more keys than these, as in a large hash tag, the cursor is a full one. */
const EXTRA_READ_KEYS = [16, 240, 1792, 2048];
const MAX_EXTRA_BYTES: number = 1024 * 1024;

/**
 * The keys of one read. Each read uses up at least `MIN_READ_COST` of COUNT, because it may have met only dead keys.
 */
const READ_KEYS = 4096;
const MIN_READ_COST = 256;

export interface KeysPage {
  /** 0 at the end of the scan. */
  readonly cursor: number;
  readonly keys: readonly Uint8Array[];
}

export interface ScanPageOptions {
  /** If false, the reply has a full cursor. */
  readonly mayBeShort: boolean;
  /** The position of the pattern's hash tag. */
  readonly tag?: number | undefined;
  /** Whether the reads return the tokens of a local scan instead of the ring's places. */
  readonly isLocal?: boolean;
  /** Takes the keys of a read before the last one, or returns false if the reply has no room for another read. */
  readonly accept?: (keys: readonly Uint8Array[]) => boolean;
}

export class ScanPageBuilder {
  /** The full cursor and the number of keys for the next read. */
  cursor: number;
  count: number;
  readonly #accept: ScanPageOptions['accept'];
  /** The tag's first cursor, if the reply's cursor is relative to it. */
  readonly #base: number | undefined;
  /** The part of COUNT that has not been used. */
  #left: number;
  #start: number;
  #isShort: boolean;
  #keys: readonly Uint8Array[] = [];
  /** The read that has used up COUNT, if it has ended within a cell. */
  #first: KeysPage | undefined;
  #extraReads = 0;
  #extraBytes = 0;

  /** `cursor` is the client's. */
  constructor(cursor: number, count: number, { mayBeShort, tag, isLocal = false, accept }: ScanPageOptions) {
    const isShort = isShortCursor(cursor);
    const base = firstCursorAtRingPosition(tag ?? 0);
    const isRelative = tag !== undefined && !isShort && cursor < CURSORS_PER_RING_POSITION;
    const isOwn = isRelative && (cursor === 0 || isLocalCursor(cursor) === isLocal);
    this.cursor = Math.max(isShort ? (cursor >>> 1) * CURSORS_PER_CELL : cursor + (isOwn ? base : 0), base);
    this.count = Math.min(count, READ_KEYS);
    this.#accept = accept;
    this.#base = mayBeShort && isOwn ? base : undefined;
    this.#left = count;
    this.#start = this.cursor;
    this.#isShort = mayBeShort && (isShort || isRelative || cursor === 0);
  }

  /** Whether the scan begins, or may have got its cursor from `takeFrom`. */
  get isAtGroup(): boolean {
    return this.cursor === firstCursorOfGroup(groupOf(this.cursor));
  }

  /**
   * Builds the reply from all keys that can match, instead of from reads. Returns `undefined` if the next group of
   * cells has too many of them.
   */
  takeFrom(all: readonly Uint8Array[]): KeysPage | undefined {
    if (this.cursor === 0 && all.length <= this.#left) return { cursor: 0, keys: all };
    const rest = all
      .map((key) => ({ key, group: groupOf(firstCursorOfKey(key)) }))
      .filter(({ group }) => firstCursorOfGroup(group) >= this.cursor)
      .sort((a, b) => a.group - b.group);
    const next = Math.max(rest[this.#left]?.group ?? Infinity, (rest[0]?.group ?? 0) + 1);
    const keys = rest.filter(({ group }) => group < next).map(({ key }) => key);
    if (keys.length > this.#left + MAX_GROUP_EXCESS) return undefined;
    if (keys.length === rest.length) return { cursor: 0, keys };
    const cursor = firstCursorOfGroup(next);
    return { cursor: this.#isShort ? shortCursorOf(cellOf(cursor)) : cursor, keys };
  }

  /**
   * Takes the result of a read, which has a full cursor, and the number of keys that it has examined. Returns the
   * reply without the keys that `accept` has taken, or `undefined` if another read is due.
   */
  add({ cursor, keys }: KeysPage, examined: number = Infinity): KeysPage | undefined {
    this.cursor = cursor;
    this.#left -= Math.max(examined, MIN_READ_COST);
    if (cursor !== 0 && this.#left > 0 && this.#accept?.(keys) === true) {
      this.#start = cursor;
      this.count = Math.min(this.#left, READ_KEYS);
      return undefined;
    }
    this.#left = 0;
    if (this.#base !== undefined) {
      const place = cursor - this.#base;
      return { cursor: place > 0 && place < CURSORS_PER_RING_POSITION ? place : 0, keys };
    }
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
  return cellOf(firstCursorOfKey(key));
}

function firstCursorOfKey(key: Uint8Array): number {
  return firstCursorAtRingPosition(ringPositionOf(key, 0, key.length));
}

function groupOf(fullCursor: number): number {
  return Math.floor((cellOf(fullCursor) + GROUP_OFFSET) / CELLS_PER_GROUP);
}

function firstCursorOfGroup(group: number): number {
  return Math.max(0, group * CELLS_PER_GROUP - GROUP_OFFSET) * CURSORS_PER_CELL;
}
