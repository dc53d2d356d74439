/**
 * The blocks of operations that the linearizability search has not placed in its order yet. They are in two linked
 * lists: one sorted by latest start time (`lastStart`), one by earliest end time (`firstEnd`). Removing and restoring a
 * block takes constant time, provided that blocks are restored in reverse order (Knuth's dancing links).
 */
import type { BlockOfAdjacentOperations } from './linearizability-blocks.ts';

export class NotYetLinearizedOperationBlocks {
  readonly #blocks: readonly BlockOfAdjacentOperations[];
  readonly #byStart: LinkedOrder;
  readonly #byEnd: LinkedOrder;
  /**
   * For each block of operations, its position when the blocks are sorted by earliest end time. The next field,
   * `#isTaken`, is indexed by that position, and flags the blocks that the search has already placed.
   */
  readonly #placeByEnd: Int32Array;
  readonly #isTaken: Uint8Array;
  #taken = 0;

  constructor(blocks: readonly BlockOfAdjacentOperations[]) {
    const numbers = blocks.map((_, at) => at);
    const at = (number: number): BlockOfAdjacentOperations => blocks[number] as BlockOfAdjacentOperations;
    const byEnd = numbers.toSorted((a, b) => at(a).firstEnd - at(b).firstEnd);
    this.#blocks = blocks;
    this.#byStart = new LinkedOrder(numbers.toSorted((a, b) => at(a).lastStart - at(b).lastStart));
    this.#byEnd = new LinkedOrder(byEnd);
    this.#placeByEnd = new Int32Array(blocks.length);
    for (const [place, number] of byEnd.entries()) this.#placeByEnd[number] = place;
    this.#isTaken = new Uint8Array(blocks.length);
  }

  isEmpty(): boolean {
    return this.#taken === this.#blocks.length;
  }

  /** The earliest end time among the blocks that have not been placed yet. */
  firstEnd(): number {
    return this.#blocks[this.#byEnd.first()]?.firstEnd ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the numbers of the blocks (groups of operations) that may come next in the linearization. A block may come
   * next if no operation of another remaining block ended before one of its own operations started.
   */
  ready(): number[] {
    const earliest = this.#byEnd.first();
    const second = this.#blocks[this.#byEnd.after(earliest)]?.firstEnd ?? Number.POSITIVE_INFINITY;
    const first = this.firstEnd();
    const ready: number[] = [];
    for (let at = this.#byStart.first(); at !== this.#blocks.length; at = this.#byStart.after(at)) {
      const { lastStart } = this.#blocks[at] as BlockOfAdjacentOperations;
      if (lastStart > second) break;
      if (lastStart < (at === earliest ? second : first)) ready.push(at);
    }
    return ready;
  }

  take(number: number): void {
    this.#byStart.remove(number);
    this.#byEnd.remove(number);
    this.#isTaken[this.#placeByEnd[number] ?? 0] = 1;
    this.#taken += 1;
  }

  putBack(number: number): void {
    this.#byEnd.restore(number);
    this.#byStart.restore(number);
    this.#isTaken[this.#placeByEnd[number] ?? 0] = 0;
    this.#taken -= 1;
  }

  /**
   * Returns a string that identifies which blocks (groups of operations) the search has already added to the
   * linearization. The string is used as a memoization key. With the blocks sorted by end time, it consists of the
   * position of the first remaining block, and a bitmap of the later blocks that have been added.
   */
  name(): string {
    const first = this.isEmpty() ? this.#blocks.length : (this.#placeByEnd[this.#byEnd.first()] ?? 0);
    let name = `${first}:`;
    let ahead = this.#taken - first;
    for (let from = first; ahead > 0; from += 16) {
      let unit = 0;
      for (let bit = 0; bit < 16; bit += 1) {
        const taken = this.#isTaken[from + bit] ?? 0;
        unit |= taken << bit;
        ahead -= taken;
      }
      name += String.fromCharCode(unit);
    }
    return name;
  }
}

/** A doubly linked list of the numbers 0 to n-1. The number n is the sentinel at both ends. */
class LinkedOrder {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(order: readonly number[]) {
    const end = order.length;
    this.#next = new Int32Array(end + 1);
    this.#previous = new Int32Array(end + 1);
    for (const [place, number] of [end, ...order].entries()) {
      const following = order[place] ?? end;
      this.#next[number] = following;
      this.#previous[following] = number;
    }
  }

  first(): number {
    return this.after(this.#next.length - 1);
  }

  after(number: number): number {
    return this.#next[number] as number;
  }

  remove(number: number): void {
    const next = this.#next[number] as number;
    const previous = this.#previous[number] as number;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  /** Undoes the most recent `remove` that has not been undone yet. */
  restore(number: number): void {
    this.#next[this.#previous[number] as number] = number;
    this.#previous[this.#next[number] as number] = number;
  }
}
