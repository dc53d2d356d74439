/**
 * The keys that one bucket has in one part of a memtable, and their order. A write only appends its new key. A cursor
 * later sorts the new keys, and merges them into the order of the others. Keys with one hash tag and the pages of one
 * collection share a part, so a part can be as large as the memtable, and its sort must be able to pause.
 *
 * A key is represented by the ref of any of its entries, because the key of an entry never changes.
 */
import { enlarged, readU32BigEndian } from '@torc/base/bytes';
import { type Arena, offsetOfArenaRef } from './arena.ts';
import { ENTRY_HEADER_BYTES, KEY_LENGTH_MASK } from './entry-layout.ts';

const NO_REFS = new Uint32Array(0);
const FIRST_CAPACITY = 16;

/** The offset of the ring position in an entry. The bucket before it is the same for all keys of a part. */
const POSITION_AT = ENTRY_HEADER_BYTES + 2;
const NAME_AT = POSITION_AT + 4;

/** Up to this many refs, a loop is faster than creating a view to copy from. */
const LOOP_COPY_REFS = 32;

/** Keys that are sorted without a pause. */
const RUN_KEYS = 1024;

/** A slice of the sort ends after this many comparisons, or at the end of the run that passes this number. */
const SLICE_COMPARISONS = 10_000;

type Sorting<T> = Generator<void, T, void>;

export class LazilySortedKeys {
  count = 0;
  /** The first `sorted.length` keys, in key order. A cursor may replace a ref with another one of the same key. */
  sorted: Uint32Array = NO_REFS;
  /** The number of key comparisons so far. */
  comparisons = 0;
  readonly #arena: Arena;
  readonly #comparedFrom: number;
  /** The keys in the order of their first writes. */
  #added: Uint32Array = NO_REFS;
  #sorting: Sorting<void> | undefined;
  #sliceEnd = 0;

  /** With the order `name`, the keys' positions are ignored. */
  constructor(arena: Arena, order: 'position' | 'name' = 'position') {
    this.#arena = arena;
    this.#comparedFrom = order === 'name' ? NAME_AT : POSITION_AT;
  }

  add(ref: number): void {
    if (this.count === this.#added.length) this.#grow();
    this.#added[this.count] = ref;
    this.count += 1;
  }

  /** Returns a key by the order of the first writes. */
  addedAt(index: number): number {
    return this.#added[index] as number;
  }

  /** Removes the key that was added last, whose write is being undone. */
  removeLast(): void {
    this.count -= 1;
    this.#sorting = undefined;
    if (this.sorted.length > this.count) this.sorted = NO_REFS;
  }

  /** Sorts for one slice, if necessary. Returns whether `sorted` now has at least the first `count` keys. */
  sortSome(count: number): boolean {
    this.#sliceEnd = this.comparisons + SLICE_COMPARISONS;
    while (this.sorted.length < Math.min(count, this.count)) {
      this.#sorting ??= this.#sortNewKeys();
      if (this.#sorting.next().done !== true) return false;
      this.#sorting = undefined;
    }
    return true;
  }

  *#sortNewKeys(): Sorting<void> {
    const added = yield* this.#sort(this.#added.subarray(this.sorted.length, this.count));
    this.sorted = this.sorted.length === 0 ? added : yield* this.#merge(this.sorted, added);
  }

  *#sort(refs: Uint32Array): Sorting<Uint32Array> {
    if (refs.length > RUN_KEYS) {
      const half = refs.length >>> 1;
      return yield* this.#merge(yield* this.#sort(refs.subarray(0, half)), yield* this.#sort(refs.subarray(half)));
    }
    if (this.comparisons >= this.#sliceEnd) yield;
    return this.#sortRun(refs);
  }

  /** The positions are copied first. They decide most comparisons, which then cannot miss the CPU cache. */
  #sortRun(refs: Uint32Array): Uint32Array {
    if (this.#comparedFrom === NAME_AT) return refs.toSorted((a, b) => this.#compare(a, b));
    const positions = refs.map((ref) =>
      readU32BigEndian(this.#arena.bytesOf(ref), offsetOfArenaRef(ref) + POSITION_AT),
    );
    const places = Array.from(refs, (_, at) => at).sort((a, b) => {
      const difference = (positions[a] as number) - (positions[b] as number);
      if (difference === 0) return this.#compare(refs[a] as number, refs[b] as number);
      this.comparisons += 1;
      return difference;
    });
    return refs.map((_, at) => refs[places[at] as number] as number);
  }

  /** Merging a few keys into many takes few comparisons, because the place of each is searched for. */
  *#merge(base: Uint32Array, added: Uint32Array): Sorting<Uint32Array> {
    const merged = new Uint32Array(base.length + added.length);
    let from = 0;
    for (let at = 0; at < added.length; at += 1) {
      if (this.comparisons >= this.#sliceEnd) yield;
      const ref = added[at] as number;
      const to = this.#placeOf(ref, base, from);
      if (to - from > LOOP_COPY_REFS) merged.set(base.subarray(from, to), from + at);
      else for (let next = from; next < to; next += 1) merged[next + at] = base[next] as number;
      merged[to + at] = ref;
      from = to;
    }
    merged.set(base.subarray(from), from + added.length);
    return merged;
  }

  /** Returns the index of the first key from index `from` on that is above that of `ref`, by exponential search. */
  #placeOf(ref: number, refs: Uint32Array, from: number): number {
    let low = from;
    let high = from;
    for (let step = 1; high < refs.length && this.#compare(refs[high] as number, ref) < 0; step *= 2) {
      low = high + 1;
      high = Math.min(high + step, refs.length);
    }
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(refs[middle] as number, ref) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compare(a: number, b: number): number {
    this.comparisons += 1;
    const left = this.#arena.wordsOf(a);
    const right = this.#arena.wordsOf(b);
    const leftAt = offsetOfArenaRef(a);
    const rightAt = offsetOfArenaRef(b);
    const leftBytes = left.getInt32(leftAt + 8, true) & KEY_LENGTH_MASK;
    const rightBytes = right.getInt32(rightAt + 8, true) & KEY_LENGTH_MASK;
    const end = ENTRY_HEADER_BYTES + Math.min(leftBytes, rightBytes);
    let at = this.#comparedFrom;
    while (at + 4 <= end && left.getInt32(leftAt + at) === right.getInt32(rightAt + at)) at += 4;
    for (; at < end; at += 1) {
      const difference = left.getUint8(leftAt + at) - right.getUint8(rightAt + at);
      if (difference !== 0) return difference;
    }
    return leftBytes - rightBytes;
  }

  #grow(): void {
    // Allocating a typed array is slow, so small ones grow in large steps.
    this.#added = enlarged(this.#added, Math.max(FIRST_CAPACITY, this.count * (this.count < RUN_KEYS ? 8 : 2)));
  }
}
