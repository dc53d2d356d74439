/**
 * Collects names with their records' headers in a buffer of fixed size, and sorts them. When the buffer is full, it
 * drops the upper half of the names, and accepts no more of those. The caller collects them in a further pass.
 *
 * The sort is an MSD radix sort on four bytes at a time. Each digit is packed into one number with its entry's index,
 * so that the native sort of typed arrays does the work, without a comparator.
 */
import { assert } from '@torc/base/assert';
import { compareBytes, copyBytes } from '@torc/base/bytes';
import { largeBuffers } from '@torc/base/large-buffers';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import type { Cursor } from '../cursor.ts';
import { KEY_PREFIX_BYTES, writeKeyPrefix } from '../key.ts';
import { MAX_KEY_BYTES } from '../sstable/limits.ts';
import { NAME_POSITION } from '../sstable/name-file.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import type { TableWriter } from '../sstable/table-writer.ts';

/** An entry in the buffer is the header, and then the key as the name file has it. */
const NAME_AT = RECORD_HEADER_BYTES + KEY_PREFIX_BYTES;

/** A digit has 257^4 values, because each byte may be missing. This many indexes still fit into a safe integer. */
const MAX_ENTRIES: number = 2 ** 20;
const INDEX_MASK = MAX_ENTRIES - 1;
const DIGIT_BYTES = 4;
const MIN_ENTRIES = 16;

/** The bytes of `#order` and `#starts` for each entry, and the part of the memory that they may take. */
const ARRAY_BYTES = 12;
const ARRAY_SHARE = 1 / 5;

const INSERTION_SORT_ENTRIES = 12;
const MEDIAN_SAMPLES = 63;

/** The sort yields after handling about this many entries. */
const SLICE_ENTRIES = 16_384;

export class NameSorter {
  count = 0;
  /** The lowest name that was dropped in this pass, if any. The next pass begins with it. */
  limit: Uint8Array | undefined;
  readonly #db: number;
  readonly #memory: Uint8Array;
  readonly #bytes: Uint8Array;
  /** Entry i ends where entry i + 1 starts. */
  readonly #starts: Uint32Array;
  readonly #order: Float64Array;
  #from: Uint8Array = new Uint8Array(0);

  /** Takes about `maxBytes` of memory, or as much as the table's keys need if that is less. */
  constructor(db: number, { entries, keyBytes }: TableMeta, maxBytes: number) {
    const affordable = Math.max(Math.floor((maxBytes * ARRAY_SHARE) / ARRAY_BYTES), MIN_ENTRIES);
    const capacity = Math.min(entries, affordable, MAX_ENTRIES);
    const roomBytes = Math.max(maxBytes - capacity * ARRAY_BYTES, 2 * (RECORD_HEADER_BYTES + MAX_KEY_BYTES));
    const arrayBytes = capacity * ARRAY_BYTES + 4;
    this.#db = db;
    this.#memory = largeBuffers.take(arrayBytes + Math.min(keyBytes + entries * RECORD_HEADER_BYTES, roomBytes));
    this.#order = new Float64Array(this.#memory.buffer, 0, capacity);
    this.#starts = new Uint32Array(this.#memory.buffer, 8 * capacity, capacity + 1);
    this.#bytes = this.#memory.subarray(arrayBytes);
    this.#starts[0] = 0;
  }

  /** Takes the cursor's entry, if it belongs to this pass. */
  add({ keyBytes, keyStart, keyEnd, recordBytes, recordStart }: Cursor): void {
    const start = keyStart + KEY_PREFIX_BYTES;
    if (compareBytes(keyBytes, start, keyEnd, this.#from, 0, this.#from.length) < 0) return;
    for (;;) {
      if (!this.#isBelowLimit(keyBytes, start, keyEnd)) return;
      const end = this.#startOf(this.count) + NAME_AT + keyEnd - start;
      if (this.count < this.#order.length && end <= this.#bytes.length) break;
      this.#dropUpperHalf();
    }
    const at = this.#startOf(this.count);
    copyBytes(recordBytes, recordStart, recordStart + RECORD_HEADER_BYTES, this.#bytes, at);
    writeKeyPrefix(this.#bytes, at + RECORD_HEADER_BYTES, this.#db, NAME_POSITION);
    copyBytes(keyBytes, start, keyEnd, this.#bytes, at + NAME_AT);
    this.count += 1;
    this.#starts[this.count] = at + NAME_AT + keyEnd - start;
  }

  *sort(): Generator<void, void, void> {
    for (let at = 0; at < this.count; at += 1) this.#order[at] = at;
    const pending = [{ low: 0, high: this.count, depth: 0 }];
    for (let handled = 0, group; (group = pending.pop()) !== undefined;) {
      const { low, high } = group;
      const depth = this.#firstDifference(low, high, group.depth);
      this.#sortByDigit(low, high, depth);
      for (let from = low, to = low + 1; from < high; from = to, to += 1) {
        while (to < high && this.#digitAt(to) === this.#digitAt(from)) to += 1;
        if (to - from > INSERTION_SORT_ENTRIES) pending.push({ low: from, high: to, depth: depth + DIGIT_BYTES });
        else this.#insertionSort(from, to, depth);
      }
      handled += high - low;
      if (handled < SLICE_ENTRIES) continue;
      handled = 0;
      yield;
    }
  }

  /** Writes the entry that `sort` has put at this place, and returns its size. */
  write(place: number, writer: TableWriter): number {
    const index = this.#indexAt(place);
    const start = this.#startOf(index);
    const end = this.#startOf(index + 1);
    writer.add(this.#bytes, start + RECORD_HEADER_BYTES, end, this.#bytes, start, start + RECORD_HEADER_BYTES);
    return end - start;
  }

  /** Empties the buffer for the next pass. Returns false if no name is left. */
  beginNextPass(): boolean {
    if (this.limit === undefined) return false;
    this.#from = this.limit;
    this.limit = undefined;
    this.count = 0;
    return true;
  }

  release(): void {
    largeBuffers.give(this.#memory);
  }

  #dropUpperHalf(): void {
    assert(this.count >= 2, 'the sort buffer must hold any two names');
    const bytes = this.#bytes;
    const samples = Math.min(this.count, MEDIAN_SAMPLES);
    const sampled = Array.from({ length: samples }, (_, n) => Math.floor((n * this.count) / samples));
    const median = sampled.sort((a, b) => this.#compare(a, b, 0))[samples >>> 1] as number;
    this.limit = bytes.slice(this.#startOf(median) + NAME_AT, this.#startOf(median + 1));
    let kept = 0;
    for (let index = 0, start = 0; index < this.count; index += 1) {
      const end = this.#startOf(index + 1);
      if (this.#isBelowLimit(bytes, start + NAME_AT, end)) {
        const at = this.#startOf(kept);
        bytes.copyWithin(at, start, end);
        kept += 1;
        this.#starts[kept] = at + end - start;
      }
      start = end;
    }
    this.count = kept;
  }

  #isBelowLimit(bytes: Uint8Array, start: number, end: number): boolean {
    return this.limit === undefined || compareBytes(bytes, start, end, this.limit, 0, this.limit.length) < 0;
  }

  /** Returns the length of the prefix that the names at these places share. It is known to be at least `depth`. */
  #firstDifference(low: number, high: number, depth: number): number {
    if (high - low < 2) return depth;
    const bytes = this.#bytes;
    const first = this.#startOf(this.#indexAt(low)) + NAME_AT;
    let shared = this.#startOf(this.#indexAt(low) + 1) - first;
    for (let place = low + 1; place < high && shared > depth; place += 1) {
      const start = this.#startOf(this.#indexAt(place)) + NAME_AT;
      const maxShared = Math.min(shared, this.#startOf(this.#indexAt(place) + 1) - start);
      for (shared = depth; shared < maxShared && bytes[first + shared] === bytes[start + shared];) shared += 1;
    }
    return shared;
  }

  #sortByDigit(low: number, high: number, depth: number): void {
    const bytes = this.#bytes;
    for (let place = low; place < high; place += 1) {
      const index = this.#indexAt(place);
      const start = this.#startOf(index) + NAME_AT + depth;
      const end = this.#startOf(index + 1);
      let digit = 0;
      for (let at = start; at < start + DIGIT_BYTES; at += 1)
        digit = 257 * digit + (at < end ? (bytes[at] as number) + 1 : 0);
      this.#order[place] = digit * MAX_ENTRIES + index;
    }
    this.#order.subarray(low, high).sort();
  }

  #insertionSort(low: number, high: number, depth: number): void {
    const order = this.#order;
    for (let next = low + 1; next < high; next += 1) {
      const moved = order[next] as number;
      let place = next;
      for (; place > low && this.#compare(this.#indexAt(place - 1), moved & INDEX_MASK, depth) > 0; place -= 1)
        order[place] = order[place - 1] as number;
      order[place] = moved;
    }
  }

  #compare(a: number, b: number, depth: number): number {
    const bytes = this.#bytes;
    const aStart = this.#startOf(a) + NAME_AT + depth;
    const bStart = this.#startOf(b) + NAME_AT + depth;
    return compareBytes(bytes, aStart, this.#startOf(a + 1), bytes, bStart, this.#startOf(b + 1));
  }

  #startOf(index: number): number {
    return this.#starts[index] as number;
  }

  #indexAt(place: number): number {
    return (this.#order[place] as number) & INDEX_MASK;
  }

  #digitAt(place: number): number {
    return Math.floor((this.#order[place] as number) / MAX_ENTRIES);
  }
}
