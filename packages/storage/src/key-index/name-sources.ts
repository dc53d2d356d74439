/** The inputs of a `NameCursor`. Each returns the entries that one table or memtable has in a range of names. */
import { assert } from '@torc/base/assert';
import { compareBytes, concatBytes, readU32BigEndian } from '@torc/base/bytes';
import {
  type BlockRequest,
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  CURSOR_NEEDS_DISK_READ,
  type CursorResultCode,
} from '../cursor.ts';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { compareKeys, KEY_PREFIX_BYTES, type KeyRange } from '../key.ts';
import type { LazilySortedKeys } from '../memtable/lazily-sorted-keys.ts';
import type { Memtable } from '../memtable/memtable.ts';
import type { BlockSource } from '../sstable/block-source.ts';
import type { Table } from '../sstable/table.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import { successorKey } from '../sstable/separators.ts';
import { type NameRange, nameRangeAfter } from './name-range.ts';
import type { WindowEntry } from './name-window.ts';

const NO_BYTES = new Uint8Array(0);
const NO_HOLES: readonly KeyRange[] = [];

/**
 * Before the first `advance`, the name is a bound that no entry precedes, so that a source need not be read until the
 * listing reaches it. Without such a bound, `hasName` is false.
 */
export interface NameSource {
  readonly hasName: boolean;
  readonly nameBytes: Uint8Array;
  readonly nameStart: number;
  readonly nameEnd: number;
  /** Only the record's header may be read. */
  readonly recordBytes: Uint8Array;
  readonly recordStart: number;
  /** The ranges of engine keys in which the source's entries are obsolete. */
  readonly holes: readonly KeyRange[];
  readonly wants: BlockRequest | undefined;
  /** Moves to the next entry in the direction of the listing, with the contract of `Cursor.next`. */
  advance(): CursorResultCode;
  /** Makes `advance` continue after a name that is not behind the current entry. */
  skipPast(name: Uint8Array): void;
  provide(block: Uint8Array): void;
}

export interface TableNameRead {
  /** Keys of one bucket and position. */
  readonly range: Required<KeyRange>;
  readonly isReverse: boolean;
  readonly blocks: BlockSource;
}

/** Reads a name file, or the keys that a table has at one position. */
export class TableNameSource implements NameSource {
  hasName: boolean;
  nameBytes: Uint8Array;
  readonly nameStart: number = KEY_PREFIX_BYTES;
  nameEnd: number;
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  readonly holes: readonly KeyRange[];
  readonly #table: Table;
  #read: TableNameRead;
  readonly #skipped: readonly KeyRange[];
  #cursor: TableCursor | undefined;
  #hasBegun = false;

  /** The table must overlap the range. A name file's keys differ from its table's, so it cannot skip blocks by hole. */
  constructor(table: Table, read: TableNameRead, holes: readonly KeyRange[], isNameFile: boolean) {
    const { firstKey, lastKey } = table.meta;
    this.#table = table;
    this.#read = read;
    this.holes = holes;
    this.#skipped = isNameFile ? NO_HOLES : holes;
    this.nameBytes = read.isReverse ? lastKey : firstKey;
    this.nameEnd = this.nameBytes.length;
    this.hasName = read.isReverse
      ? compareKeys(lastKey, read.range.to) < 0
      : compareKeys(firstKey, read.range.from) >= 0;
  }

  get wants(): BlockRequest | undefined {
    return this.#cursor?.wants;
  }

  advance(): CursorResultCode {
    const { range, isReverse, blocks } = this.#read;
    const { from, to } = range;
    const cursor = (this.#cursor ??= new TableCursor(this.#table, blocks, this.#skipped));
    let code: CursorResultCode;
    if (this.#hasBegun) code = isReverse ? cursor.previous() : cursor.next();
    else code = isReverse ? cursor.seekBelow(to, 0, to.length) : cursor.seek(from, 0, from.length);
    if (code !== CURSOR_AT_ENTRY) return code;
    const { keyBytes, keyEnd } = cursor;
    const isBeyond = isReverse
      ? compareBytes(keyBytes, 0, keyEnd, from, 0, from.length) < 0
      : compareBytes(keyBytes, 0, keyEnd, to, 0, to.length) >= 0;
    if (isBeyond) return CURSOR_AT_END;
    this.#hasBegun = this.hasName = true;
    this.nameBytes = keyBytes;
    this.nameEnd = keyEnd;
    this.recordBytes = cursor.recordBytes;
    this.recordStart = cursor.recordStart;
    return CURSOR_AT_ENTRY;
  }

  skipPast(name: Uint8Array): void {
    const { range, isReverse } = this.#read;
    const key = concatBytes([range.from.subarray(0, KEY_PREFIX_BYTES), name]);
    this.#read = { ...this.#read, range: isReverse ? { ...range, to: key } : { ...range, from: successorKey(key) } };
    this.#hasBegun = false;
  }

  provide(block: Uint8Array): void {
    this.#cursor?.provide(block);
  }

  close(): void {
    this.#cursor?.recycle();
  }
}

/** Reads the entries that a `NameWindow` has for one table. */
export class WindowNameSource implements NameSource {
  hasName = false;
  nameBytes: Uint8Array = NO_BYTES;
  readonly nameStart: number = RECORD_HEADER_BYTES;
  nameEnd = 0;
  recordBytes: Uint8Array = NO_BYTES;
  readonly recordStart: number = 0;
  readonly holes: readonly KeyRange[];
  readonly wants: BlockRequest | undefined = undefined;
  readonly #entries: readonly WindowEntry[];
  #range: NameRange;
  #next = -1;

  constructor(entries: readonly WindowEntry[], range: NameRange, holes: readonly KeyRange[]) {
    this.#entries = entries;
    this.#range = range;
    this.holes = holes;
  }

  advance(): CursorResultCode {
    if (this.#next < 0) this.#next = this.#countPassed();
    const entry = this.#entries[this.#next++];
    if (entry === undefined || this.#sideOf(entry) !== 0) return CURSOR_AT_END;
    this.hasName = true;
    this.nameBytes = this.recordBytes = entry.bytes;
    this.nameEnd = entry.bytes.length;
    return CURSOR_AT_ENTRY;
  }

  skipPast(name: Uint8Array): void {
    this.#range = nameRangeAfter(this.#range, name);
    this.#next = -1;
  }

  provide(): void {
    assert(false, 'a window never requests a block');
  }

  #countPassed(): number {
    let [low, high] = [0, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#sideOf(this.#entries[middle] as WindowEntry) === (this.#range.isReverse ? 1 : -1)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns -1 below the range, 0 within it, and 1 above it. */
  #sideOf({ bytes }: WindowEntry): number {
    const { from, to } = this.#range;
    if (compareBytes(bytes, RECORD_HEADER_BYTES, bytes.length, from, 0, from.length) < 0) return -1;
    return Number(to !== undefined && compareBytes(bytes, RECORD_HEADER_BYTES, bytes.length, to, 0, to.length) >= 0);
  }
}

export interface MemtableNameRead {
  readonly range: NameRange;
  /** Set if the keys are ordered by position first. Only this position is then read. */
  readonly position: number | undefined;
  /** The newest log batch whose writes are visible, or -1 for all. */
  readonly batch: number;
}

export class MemtableNameSource implements NameSource {
  hasName = false;
  nameBytes: Uint8Array = NO_BYTES;
  nameStart = 0;
  nameEnd = 0;
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  readonly holes: readonly KeyRange[] = NO_HOLES;
  readonly wants: BlockRequest | undefined = undefined;
  readonly #memtable: Memtable;
  readonly #keys: LazilySortedKeys;
  /** Later keys are newer than the snapshot, and must not prolong the sort. */
  readonly #neededKeys: number;
  readonly #read: MemtableNameRead;
  #refs: Uint32Array | undefined;
  /** The indexes in `#refs` that have not been read yet. `#high` is exclusive. */
  #low = 0;
  #high = 0;

  constructor(memtable: Memtable, keys: LazilySortedKeys, read: MemtableNameRead) {
    this.#memtable = memtable;
    this.#keys = keys;
    this.#neededKeys = keys.count;
    this.#read = read;
  }

  advance(): CursorResultCode {
    const memtable = this.#memtable;
    const { range, batch } = this.#read;
    if (this.#refs === undefined) {
      if (!this.#keys.sortSome(this.#neededKeys)) return CURSOR_NEEDS_DISK_READ;
      this.#refs = this.#keys.sorted;
      this.#low = this.#countBelow(this.#refs, range.from);
      this.#high = this.#countBelow(this.#refs, range.to);
    }
    while (this.#low < this.#high) {
      const newest = memtable.newestOf(this.#refs[range.isReverse ? --this.#high : this.#low++] as number);
      const ref = batch < 0 ? newest : memtable.visibleAt(newest, batch);
      if (ref === 0) continue;
      this.hasName = true;
      this.nameBytes = this.recordBytes = memtable.bytesOf(ref);
      this.nameStart = memtable.keyAt(ref) + KEY_PREFIX_BYTES;
      this.nameEnd = this.recordStart = memtable.recordAt(ref);
      return CURSOR_AT_ENTRY;
    }
    return CURSOR_AT_END;
  }

  skipPast(name: Uint8Array): void {
    const refs = this.#refs as Uint32Array;
    if (this.#read.range.isReverse) this.#high = this.#countBelow(refs, name);
    else this.#low = this.#countBelow(refs, successorKey(name));
  }

  provide(): void {
    assert(false, 'a memtable never requests a block');
  }

  /** An undefined name is above all others. */
  #countBelow(refs: Uint32Array, name: Uint8Array | undefined): number {
    const memtable = this.#memtable;
    const { position } = this.#read;
    let [low, high] = [0, refs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const ref = refs[middle] as number;
      const [bytes, at] = [memtable.bytesOf(ref), memtable.keyAt(ref)];
      const byName =
        name === undefined
          ? -1
          : compareBytes(bytes, at + KEY_PREFIX_BYTES, memtable.recordAt(ref), name, 0, name.length);
      const byPosition = position === undefined ? 0 : readU32BigEndian(bytes, at + 2) - position;
      if ((byPosition || byName) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
