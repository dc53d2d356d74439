/**
 * Remembers the ranges in which listings have found only deleted keys, so that later listings seek past them
 * (`docs/internals/scan.md`). Compaction cannot help: a ring keeps its tombstones for an hour.
 *
 * 1. A range has no value now. A write of a value removes the range around its key, and any other way in which a value
 *    can appear calls `clear`. Ranges are short and share their ends, so a write removes little.
 * 2. A reader uses only ranges that are older than its snapshot.
 * 3. A reader's own ranges are added when it closes, except those in which a value was written since its snapshot.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { compareBytes, readU32, readU32BigEndian } from '@torc/base/bytes';
import { KEY_PREFIX_BYTES, readBucketFromKeyPrefix } from '../key.ts';
import { KeyBuffer } from './key-buffer.ts';

/** Shorter runs of deleted keys are only counted. */
const MIN_RUN_KEYS = 8;
const RANGE_KEYS = 256;
/** The last range of a run may be this short. */
const MIN_RANGE_KEYS = 24;

/** Beyond these limits, adjacent ranges are joined, and otherwise forgotten. */
const MAX_BYTES: number = 2 * 1024 * 1024;
const RANGE_OVERHEAD_BYTES = 256;
const MAX_ORDERS = 64;

/** The open readers add no ranges once this many bytes of keys have been written. */
const MAX_WRITTEN_BYTES: number = 1024 * 1024;

/** Each write searches the ranges, so they are forgotten if no listing has used them for this many writes. */
const MAX_IDLE_WRITES = 1_000_000;

/** The keys that a walk in name order covers. It treats all others as deleted. */
export interface NamedKeys {
  /** Equal for equal sets of keys. */
  id(): string;
  includes(bucket: number, position: number): boolean;
}

/** Both ends are engine keys, and inclusive. */
interface DeletedRange {
  readonly low: Uint8Array;
  readonly high: Uint8Array;
  /** The value of `DeletedRanges.serial` from which on the range is known. */
  readonly serial: number;
}

/** Ascending ranges, in the order of engine keys, or with a scope in the order of its names. */
class RangeList {
  ranges: DeletedRange[] = [];
  readonly scope: NamedKeys | undefined;
  readonly #skippedBytes: number;

  constructor(scope: NamedKeys | undefined) {
    this.scope = scope;
    this.#skippedBytes = scope === undefined ? 0 : KEY_PREFIX_BYTES;
  }

  compare(key: Uint8Array, bytes: Uint8Array, start = 0, end: number = bytes.length): number {
    return compareBytes(key, this.#skippedBytes, key.length, bytes, start + this.#skippedBytes, end);
  }

  /** Returns the index of the first range that contains the key, or -1. */
  find(bytes: Uint8Array, start: number, end: number): number {
    const at = this.#firstReaching(bytes, start, end);
    const range = this.ranges[at];
    return range !== undefined && this.compare(range.low, bytes, start, end) <= 0 ? at : -1;
  }

  removeAround(bytes: Uint8Array, start: number, end: number): void {
    const { scope } = this;
    if (scope?.includes(readBucketFromKeyPrefix(bytes, start), readU32BigEndian(bytes, start + 2)) === false) return;
    for (let at; (at = this.find(bytes, start, end)) >= 0;) this.ranges.splice(at, 1);
  }

  /** Replaces the ranges with which it shares more than an end. */
  add(range: DeletedRange): void {
    const { ranges } = this;
    let from = this.#firstReaching(range.low, 0, range.low.length);
    if (from < ranges.length && this.compare((ranges[from] as DeletedRange).high, range.low) === 0) from += 1;
    let to = from;
    while (to < ranges.length && this.compare((ranges[to] as DeletedRange).low, range.high) < 0) to += 1;
    ranges.splice(from, to - from, range);
  }

  joinPairs(): void {
    const joined: DeletedRange[] = [];
    for (let at = 0; at < this.ranges.length; at += 1) {
      const [range, next] = [this.ranges[at] as DeletedRange, this.ranges[at + 1]];
      const isPair = next?.low === range.high;
      joined.push(isPair ? { low: range.low, high: next.high, serial: Math.max(range.serial, next.serial) } : range);
      if (isPair) at += 1;
    }
    this.ranges = joined;
  }

  #firstReaching(bytes: Uint8Array, start: number, end: number): number {
    let [low, high] = [0, this.ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.compare((this.ranges[middle] as DeletedRange).high, bytes, start, end) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export class DeletedRanges {
  /** Whether writes must call `onValueWritten`. */
  isActive = false;
  /** Counts the readers that have added ranges. */
  serial = 0;
  readonly #lists = new Map<string, RangeList>();
  /** The readers that may still add ranges, which are few. */
  readonly #readers: DeletedRangeReader[] = [];
  readonly #written = new ByteWriter(0);
  #idleWrites = 0;

  /**
   * Call in the turn of the reader's snapshot, which must have all writes so far. Without `scope`, the reader visits
   * keys in the order of the tables. The caller must close it.
   */
  open(isReverse = false, scope?: NamedKeys): DeletedRangeReader {
    const reader = new DeletedRangeReader(this, isReverse, scope);
    reader.writtenFrom = this.#written.end;
    this.#readers.push(reader);
    this.isActive = true;
    return reader;
  }

  /** The bytes are an engine key. */
  onValueWritten(bytes: Uint8Array, start: number, end: number): void {
    if ((this.#idleWrites += 1) === MAX_IDLE_WRITES) this.clear();
    for (const list of this.#lists.values()) list.removeAround(bytes, start, end);
    if (this.#written.end >= MAX_WRITTEN_BYTES) this.#drop();
    if (this.#readers.length === 0) return;
    this.#written.u32(end - start);
    this.#written.raw(bytes.subarray(start, end));
  }

  clear(): void {
    this.#lists.clear();
    this.#drop();
  }

  listOf(order: string): RangeList | undefined {
    this.#idleWrites = 0;
    return this.#lists.get(order);
  }

  close(reader: DeletedRangeReader, found: RangeList): void {
    if (found.ranges.length > 0 && this.#readers.includes(reader)) {
      const { bytes, end } = this.#written;
      for (let at = reader.writtenFrom; at < end; at += 4 + readU32(bytes, at))
        found.removeAround(bytes, at + 4, at + 4 + readU32(bytes, at));
      const list = this.#lists.get(reader.order) ?? new RangeList(found.scope);
      this.#lists.delete(reader.order);
      this.#lists.set(reader.order, list);
      this.serial += 1;
      for (const range of found.ranges) list.add({ ...range, serial: this.serial });
      this.#trim();
    }
    this.#drop(reader);
  }

  /** Forgets the given reader, or all readers if none is given. */
  #drop(reader?: DeletedRangeReader): void {
    const readers = this.#readers;
    if (reader === undefined) readers.length = 0;
    else if (readers.at(-1) === reader) readers.pop();
    else if (readers.includes(reader)) readers.splice(readers.indexOf(reader), 1);
    if (this.#readers.length === 0) this.#written.end = 0;
    this.isActive = this.#readers.length + this.#lists.size > 0;
  }

  /** The lists that have grown least recently are forgotten first. */
  #trim(): void {
    if (this.#lists.size <= MAX_ORDERS && this.#sizeBytes() <= MAX_BYTES) return;
    if (this.#lists.size <= MAX_ORDERS) for (const list of this.#lists.values()) list.joinPairs();
    for (const order of this.#lists.keys())
      if (this.#lists.size > MAX_ORDERS || this.#sizeBytes() > MAX_BYTES) this.#lists.delete(order);
  }

  #sizeBytes(): number {
    let bytes = 0;
    for (const { ranges } of this.#lists.values())
      for (const { low, high } of ranges) bytes += RANGE_OVERHEAD_BYTES + low.length + high.length;
    return bytes;
  }
}

/** Follows one walk over a snapshot. It must be told of every key that the walk visits. */
export class DeletedRangeReader {
  /** Where the keys written after this reader's snapshot begin, in the list of writes that `DeletedRanges` keeps. */
  writtenFrom = 0;
  readonly #owner: DeletedRanges;
  readonly #serial: number;
  readonly #isReverse: boolean;
  readonly #found: RangeList;
  #foundBytes = 0;
  #order: string | undefined;
  /** The key from which on the walk has seen only deleted keys, and their number. */
  #edge: Uint8Array | undefined;
  #count = 0;
  readonly #lastKey = new KeyBuffer();

  constructor(owner: DeletedRanges, isReverse: boolean, scope: NamedKeys | undefined) {
    this.#owner = owner;
    this.#serial = owner.serial;
    this.#isReverse = isReverse;
    this.#found = new RangeList(scope);
  }

  get order(): string {
    return (this.#order ??= this.#found.scope?.id() ?? '');
  }

  /** Call for a key that may have a value, and when the walk seeks on its own. */
  endRun(): void {
    if (this.#count >= MIN_RANGE_KEYS) this.#extendTo(copyOf(this.#lastKey.bytes, 0, this.#lastKey.end));
    this.#edge = undefined;
    this.#count = 0;
  }

  /** Takes a deleted engine key. Returns the key up to which, inclusive, the walk may skip all keys. */
  onDeleted(bytes: Uint8Array, start: number, end: number): Uint8Array | undefined {
    this.#count += 1;
    if (this.#edge === undefined && this.#count < MIN_RUN_KEYS) return undefined;
    const list = this.#owner.listOf(this.order);
    const at = list?.find(bytes, start, end) ?? -1;
    const ranges = list?.ranges ?? [];
    if (at < 0 || (ranges[at] as DeletedRange).serial > this.#serial) {
      if (this.#edge === undefined || this.#count >= RANGE_KEYS) this.#extendTo(copyOf(bytes, start, end));
      else if (this.#count >= MIN_RANGE_KEYS) this.#lastKey.set(bytes, start, end);
      return undefined;
    }
    const [near, far, step] = this.#isReverse ? (['high', 'low', -1] as const) : (['low', 'high', 1] as const);
    let edge = (ranges[at] as DeletedRange)[near];
    this.#extendTo(edge);
    for (let next = at; ; next += step) {
      const range = ranges[next];
      if (range === undefined || range[near] !== edge || range.serial > this.#serial) return (this.#edge = edge);
      edge = range[far];
    }
  }

  close(): void {
    this.endRun();
    this.#owner.close(this, this.#found);
  }

  #extendTo(key: Uint8Array): void {
    const edge = this.#edge;
    this.#edge = key;
    this.#count = 0;
    if (edge === undefined || this.#foundBytes >= MAX_BYTES / 2) return;
    const [low, high] = this.#isReverse ? [key, edge] : [edge, key];
    if (this.#found.compare(low, high) >= 0) return;
    this.#found.add({ low, high, serial: 0 });
    this.#foundBytes += RANGE_OVERHEAD_BYTES + low.length + high.length;
  }
}

/** The `slice` of a `Buffer` would not copy. */
function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return new Uint8Array(bytes.subarray(start, end));
}
