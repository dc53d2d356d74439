/**
 * Keeps the best records of a sort in a binary heap, with the worst on top. Adding or removing a record takes
 * logarithmic time, so even the largest sort can pause after any record.
 */
import type { Steps } from '@torc/json/steps';
import { refuse } from '../errors.ts';
import { MAX_RESULTS } from '../limits.ts';
import type { Value } from '../values.ts';
import { MemoryLimit, NAME_SLOT, type ResultRecord, STAMP_SLOT } from './record.ts';

export interface SortKey {
  readonly slot: number;
  readonly isDescending: boolean;
}

export interface Sort {
  readonly kind: 'sort';
  /** Ties go by stamp and then name, in the direction of the last key. */
  readonly keys: readonly SortKey[];
  readonly offset: number;
  /** Without a count, all records are kept, and too many are an error. */
  readonly count: number | undefined;
}

export class Sorter {
  readonly #sort: Sort;
  readonly #keys: readonly SortKey[];
  readonly #capacity: number;
  readonly #heap: ResultRecord[] = [];
  readonly #memory = new MemoryLimit();

  constructor(sort: Sort, spareCount = 0) {
    this.#sort = sort;
    const isDescending = sort.keys.at(-1)?.isDescending ?? false;
    this.#keys = [...sort.keys, { slot: STAMP_SLOT, isDescending }, { slot: NAME_SLOT, isDescending }];
    this.#capacity = sort.count === 0 ? 0 : sort.offset + (sort.count ?? Number.POSITIVE_INFINITY) + spareCount;
  }

  /** Whether `add` would keep the record. */
  admits(record: ResultRecord): boolean {
    const [worst] = this.#heap;
    return this.#heap.length < this.#capacity || (worst !== undefined && this.#precedes(record, worst));
  }

  add(record: ResultRecord): void {
    if (!this.admits(record)) return;
    const heap = this.#heap;
    if (heap.length === this.#capacity) this.#memory.remove(this.#removeWorst());
    if (this.#sort.count === undefined && heap.length === MAX_RESULTS) {
      refuse(`the aggregation has more than ${MAX_RESULTS} results: add LIMIT or GROUPBY`);
    }
    this.#memory.add(record);
    let at = heap.length;
    for (let parent = (at - 1) >> 1; at > 0; at = parent, parent = (at - 1) >> 1) {
      if (!this.#precedes(heap[parent] as ResultRecord, record)) break;
      heap[at] = heap[parent] as ResultRecord;
    }
    heap[at] = record;
  }

  /** Returns the kept records in no order, for `merge`. */
  partial(): Iterable<ResultRecord> {
    return this.#heap;
  }

  merge(record: ResultRecord): void {
    this.add(record);
  }

  /** Returns the records from the offset on, in order. */
  *finish(): Steps<ResultRecord[]> {
    const records: ResultRecord[] = [];
    while (this.#heap.length > this.#sort.offset) {
      records.push(this.#removeWorst());
      yield;
    }
    return records.reverse();
  }

  #removeWorst(): ResultRecord {
    const heap = this.#heap;
    const worst = heap[0] as ResultRecord;
    const last = heap.pop() as ResultRecord;
    if (heap.length === 0) return worst;
    let at = 0;
    for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
      const right = heap[child + 1];
      if (right !== undefined && this.#precedes(heap[child] as ResultRecord, right)) child += 1;
      if (!this.#precedes(last, heap[child] as ResultRecord)) break;
      heap[at] = heap[child] as ResultRecord;
    }
    heap[at] = last;
    return worst;
  }

  #precedes(a: ResultRecord, b: ResultRecord): boolean {
    for (const { slot, isDescending } of this.#keys) {
      const left = a[slot];
      const right = b[slot];
      if (left === right) continue;
      const difference = rankOf(left) - rankOf(right);
      if (difference !== 0) return difference < 0;
      if (rankOf(left) !== UNORDERED) return (left as number) < (right as number) !== isDescending;
    }
    return false;
  }
}

const UNORDERED = 2;

/** In both directions, numbers precede strings, and missing values come last. */
function rankOf(value: Value): number {
  if (typeof value === 'number') return Number.isNaN(value) ? UNORDERED : 0;
  return typeof value === 'string' ? 1 : UNORDERED;
}
