/**
 * Iterates over a snapshot's keys in name order, in either direction. It merges the memtables with the tables' name
 * files, or with the tables themselves if the keys share one position.
 *
 * Every stored name is a step, even if it is deleted or outside the scope, so that the time of a step is bounded.
 * Only the snapshot's known ranges of deleted keys are skipped.
 *
 * 1. An entry in a hole of its table is dropped before it can shadow another. Compaction may have purged its tombstone.
 * 2. The sources form a heap, ordered by name and then newest first. A source is read only when it is at the top.
 */
import { compareBytes, copyBytes, readU32BigEndian } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import { ringPositionOf } from '@torc/base/position';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { isSoleTombstone } from '@torc/base/record/encoded-record';
import { ABSENT_RECORD } from '../absent-record.ts';
import {
  type BlockRequest,
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  CURSOR_NEEDS_DISK_READ,
  type CursorResultCode,
} from '../cursor.ts';
import type { EngineParts } from '../engine-parts.ts';
import { compareKeys, EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '../key.ts';
import type { Snapshot } from '../read/snapshot.ts';
import { NAME_POSITION } from '../sstable/name-file.ts';
import { overlapsKeyInterval } from '../version/key-ranges.ts';
import { isKeyInRanges } from '../version/version.ts';
import type { NameFileHandle } from './name-file-handle.ts';
import {
  includesPosition,
  isEmptyNameRange,
  keyRangeOfNames,
  nameRangeAfter,
  type NameRange,
  type NameScope,
  solePositionOf,
  tableFilterOf,
} from './name-range.ts';
import { MemtableNameSource, type NameSource, TableNameSource, WindowNameSource } from './name-sources.ts';
import type { NameWindow } from './name-window.ts';

const FIRST_KEY_BYTES = 64;

interface HeapItem {
  readonly source: NameSource;
  /** 0 for the newest source. */
  readonly age: number;
  /** Whether the source is at an entry that has not been taken yet. */
  isAtEntry: boolean;
}

export class NameCursor {
  /** The current key. Its bytes are valid until the next step. */
  readonly key: EngineKey = new EngineKey();
  /** The header of the key's newest record. A key that is obsolete, flushed or outside the scope has an absent one. */
  readonly header: Uint8Array = new Uint8Array(RECORD_HEADER_BYTES);
  /** The number of entries that have been read from all sources. */
  entries = 0;
  readonly #parts: EngineParts;
  readonly #snapshot: Snapshot;
  readonly #scope: NameScope;
  readonly #range: NameRange;
  readonly #position: number | undefined;
  readonly #direction: 1 | -1;
  readonly #ignoresHoles: boolean;
  readonly #files: NameFileHandle[] = [];
  readonly #tables: TableNameSource[] = [];
  #heap: HeapItem[] = [];
  /** The name at which a window ends the cursor early. */
  #cutAt: Uint8Array | undefined;
  /** All names up to this one are deleted, and the sources have not passed them yet. */
  #skipPast: Uint8Array | undefined;
  /** `open` while the entries of `key` are being taken, and `decided` once one of them has been chosen. */
  #step: 'none' | 'open' | 'decided' = 'none';

  private constructor(parts: EngineParts, snapshot: Snapshot, scope: NameScope, range: NameRange) {
    this.#parts = parts;
    this.#snapshot = snapshot;
    this.#scope = scope;
    this.#range = range;
    this.#position = solePositionOf(scope);
    this.#direction = range.isReverse ? -1 : 1;
    this.#ignoresHoles = parts.probe.planted('range-ignores-holes');
    this.key.bucket = scope.db;
    this.key.bytes = new Uint8Array(FIRST_KEY_BYTES);
    this.key.start = KEY_PREFIX_BYTES;
  }

  /**
   * Returns `undefined` if a name file is missing, and `window` lacks its table too. The snapshot must have been taken
   * in this turn, because a file lacks the entries of the holes that its table had when it was written. The caller must
   * close the cursor.
   */
  static open(
    parts: EngineParts,
    snapshot: Snapshot,
    scope: NameScope,
    wanted: NameRange,
    window?: NameWindow,
  ): NameCursor | undefined {
    const cursor = new NameCursor(parts, snapshot, scope, wanted);
    let range = wanted;
    if (window?.last !== undefined && !isEmptyNameRange(nameRangeAfter(wanted, window.last))) {
      cursor.#cutAt = window.last;
      range = wanted.isReverse ? { ...wanted, from: window.range.from } : { ...wanted, to: window.range.to };
    }
    cursor.#addMemtables(range);
    if (!cursor.#addTables(range, window)) {
      cursor.close();
      return undefined;
    }
    for (let at = cursor.#heap.length >>> 1; at >= 0; at -= 1) cursor.#siftDown(at);
    return cursor;
  }

  /** At the cursor's end, the name after which the range continues, if a window has cut it. */
  get resumeAfter(): Uint8Array | undefined {
    const [cutAt, skipped] = [this.#cutAt, this.#skipPast];
    if (cutAt === undefined || skipped === undefined || compareKeys(skipped, cutAt) * this.#direction < 0) return cutAt;
    return isEmptyNameRange(nameRangeAfter(this.#range, skipped)) ? undefined : skipped;
  }

  get wants(): BlockRequest | undefined {
    return this.#heap[0]?.source.wants;
  }

  provide(block: Uint8Array): void {
    this.#heap[0]?.source.provide(block);
  }

  /** Moves to the first or next name, with the contract of `Cursor.next`. */
  next(): CursorResultCode {
    for (;;) {
      const top = this.#heap[0];
      if (this.#step !== 'none' && (top === undefined || !this.#isAtKey(top.source))) return this.#finishStep();
      if (top === undefined) return CURSOR_AT_END;
      if (top.isAtEntry && !this.#skips(top.source)) this.#take(top.source);
      top.isAtEntry = false;
      const code = top.source.advance();
      if (code === CURSOR_NEEDS_DISK_READ) return code;
      if (code === CURSOR_AT_ENTRY) top.isAtEntry = true;
      else this.#removeTop();
      this.#siftDown(0);
    }
  }

  /** If the error lies in a name file, has that file replaced and returns true. The listing can then be repeated. */
  discardUnreadableFile(error: unknown): boolean {
    if (!(error instanceof DamageError || error instanceof DiskError)) return false;
    const handle = this.#files.find(({ file }) => file.path === error.path);
    if (handle !== undefined) this.#parts.keyIndex.discard(this.#scope.db, handle);
    return handle !== undefined;
  }

  close(): void {
    for (let handle; (handle = this.#files.pop()) !== undefined;) handle.release();
    for (let source; (source = this.#tables.pop()) !== undefined;) source.close();
  }

  /** Call for the newest source first: if several sources have a key, the one that was added first wins. */
  #add(source: NameSource): void {
    this.#heap.push({ source, age: this.#heap.length, isAtEntry: false });
  }

  #addMemtables(range: NameRange): void {
    const { db } = this.#scope;
    const position = this.#position;
    for (const { memtable, batch } of this.#snapshot.memtables) {
      const { orderedKeys } = memtable;
      const keys = position === undefined ? orderedKeys.byName(db) : orderedKeys.find(db, position);
      if (keys !== undefined) this.#add(new MemtableNameSource(memtable, keys, { range, position, batch }));
    }
  }

  /** Adds a source for each table. Returns false if a table has no name file, and `window` does not cover it. */
  #addTables(names: NameRange, window: NameWindow | undefined): boolean {
    const { db } = this.#scope;
    const { blocks, keyIndex } = this.#parts;
    const { runs } = this.#snapshot;
    if (runs.length === 0) return true;
    const isIndexed = this.#position === undefined;
    const range = keyRangeOfNames(db, this.#position ?? NAME_POSITION, names);
    const read = { range, isReverse: names.isReverse, blocks: blocks.keysOnly };
    const isNeeded = tableFilterOf(this.#scope);
    for (const { tables } of runs) {
      for (const { placed, table } of tables) {
        if (!isNeeded(placed.meta)) continue;
        const handle = isIndexed ? keyIndex.fileOf(db, table.number) : undefined;
        if (isIndexed && handle === undefined) {
          const entries = window?.tables.get(table.number);
          if (entries === undefined) return false;
          this.#add(new WindowNameSource(entries, names, placed.holes));
          continue;
        }
        const file = handle?.file ?? table;
        if (!overlapsKeyInterval(range, file.meta.firstKey, file.meta.lastKey)) continue;
        if (handle !== undefined) this.#files.push(handle.retain());
        const source = new TableNameSource(file, read, placed.holes, isIndexed);
        this.#tables.push(source);
        this.#add(source);
      }
    }
    return true;
  }

  #isAtKey({ nameBytes, nameStart, nameEnd }: NameSource): boolean {
    const { bytes, start, end } = this.key;
    return compareBytes(nameBytes, nameStart, nameEnd, bytes, start, end) === 0;
  }

  #skips(source: NameSource): boolean {
    const name = this.#skipPast;
    if (name === undefined) return false;
    const order = compareBytes(source.nameBytes, source.nameStart, source.nameEnd, name, 0, name.length);
    if (order * this.#direction > 0) this.#skipPast = undefined;
    else source.skipPast(name);
    return this.#skipPast !== undefined;
  }

  #take(source: NameSource): void {
    const { key } = this;
    this.entries += 1;
    if (this.#step === 'none') this.#beginStep(source);
    if (this.#step === 'decided') return;
    if (!this.#ignoresHoles && isKeyInRanges(source.holes, key.bytes, 0, key.end)) return;
    const { recordBytes, recordStart } = source;
    if (this.#snapshot.hides(key, recordBytes, recordStart)) this.#decide(ABSENT_RECORD, 0);
    else this.#decide(recordBytes, recordStart);
  }

  #beginStep({ nameBytes, nameStart, nameEnd }: NameSource): void {
    const { key } = this;
    key.end = KEY_PREFIX_BYTES + nameEnd - nameStart;
    if (key.end > key.bytes.length) key.bytes = new Uint8Array(2 * key.end);
    key.position = this.#position ?? ringPositionOf(nameBytes, nameStart, nameEnd);
    writeKeyPrefix(key.bytes, 0, key.bucket, key.position);
    copyBytes(nameBytes, nameStart, nameEnd, key.bytes, KEY_PREFIX_BYTES);
    this.#step = 'open';
    if (!includesPosition(this.#scope, key.position)) this.#decide(ABSENT_RECORD, 0);
  }

  #decide(record: Uint8Array, start: number): void {
    copyBytes(record, start, start + RECORD_HEADER_BYTES, this.header, 0);
    this.#step = 'decided';
  }

  #finishStep(): typeof CURSOR_AT_ENTRY {
    if (this.#step === 'open') this.#decide(ABSENT_RECORD, 0);
    this.#step = 'none';
    const { deletedKeys } = this.#snapshot;
    if (!isSoleTombstone(this.header, 0)) deletedKeys?.endRun();
    else this.#skipDeleted(deletedKeys?.onDeleted(this.key.bytes, 0, this.key.end));
    return CURSOR_AT_ENTRY;
  }

  /** In the order of the tables, the deleted keys may reach beyond the cursor's position. */
  #skipDeleted(last: Uint8Array | undefined): void {
    if (last === undefined) return;
    if (this.#position === undefined || readU32BigEndian(last, 2) === this.#position)
      this.#skipPast = last.subarray(KEY_PREFIX_BYTES);
    else this.#heap = [];
  }

  #removeTop(): void {
    const last = this.#heap.pop() as HeapItem;
    if (this.#heap.length > 0) this.#heap[0] = last;
  }

  #siftDown(from: number): void {
    const heap = this.#heap;
    const item = heap[from];
    if (item === undefined) return;
    let at = from;
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && this.#precedes(heap[child + 1] as HeapItem, heap[child] as HeapItem)) child += 1;
      if (!this.#precedes(heap[child] as HeapItem, item)) break;
      heap[at] = heap[child] as HeapItem;
      at = child;
    }
    heap[at] = item;
  }

  #precedes({ source: a, age }: HeapItem, { source: b, age: otherAge }: HeapItem): boolean {
    if (!a.hasName || !b.hasName) return a.hasName === b.hasName ? age < otherAge : b.hasName;
    const order = compareBytes(a.nameBytes, a.nameStart, a.nameEnd, b.nameBytes, b.nameStart, b.nameEnd);
    return order === 0 ? age < otherAge : order * this.#direction < 0;
  }
}
