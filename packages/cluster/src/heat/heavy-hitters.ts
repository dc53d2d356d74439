/**
 * Finds the heaviest items of a stream in bounded memory, with a Misra-Gries summary that is pruned in batches.
 *
 * 1. It holds at most twice `capacity` items.
 * 2. It never overestimates a weight, so a cold item cannot appear hot.
 * 3. It underestimates by at most `total / (capacity + 1)`, and holds every item that is heavier than that.
 */
import { assert } from '@torc/base/assert';

interface Counter {
  /** The weight added for this item since it last entered the summary. Items can be evicted and enter again. */
  weight: number;
  /**
   * An upper bound on the weight that the item received before this counter was created. `weight` does not include that
   * amount.
   */
  readonly missed: number;
}

export interface WeightedItem<Item = string> {
  readonly item: Item;
  readonly weight: number;
}

export class HeavyHitters<Item = string> {
  readonly #capacity: number;
  readonly #counters = new Map<Item, Counter>();
  /** An upper bound on the total weight of any item that has no counter in `#counters`. */
  #floor = 0;

  constructor(capacity: number) {
    assert(capacity >= 1, 'a sketch holds something');
    this.#capacity = capacity;
  }

  get size(): number {
    return this.#counters.size;
  }

  /** Returns the item's weight so far. */
  add(item: Item, weight: number): number {
    const counter = this.#counters.get(item);
    if (counter !== undefined) {
      counter.weight += weight;
      return counter.weight;
    }
    if (this.#counters.size >= 2 * this.#capacity) this.#prune();
    this.#counters.set(item, { weight, missed: this.#floor });
    return weight;
  }

  /** Iterates in no particular order. */
  *[Symbol.iterator](): Generator<WeightedItem<Item>> {
    for (const [item, { weight }] of this.#counters) yield { item, weight };
  }

  #prune(): void {
    const bounds = Float64Array.from(this.#counters.values(), ({ weight, missed }) => weight + missed).sort();
    this.#floor = bounds[bounds.length - this.#capacity - 1] as number;
    for (const [item, { weight, missed }] of this.#counters) {
      if (weight + missed <= this.#floor) this.#counters.delete(item);
    }
  }
}

/** Sums the weights of equal items, and returns the `count` heaviest. */
export function heaviestItems(hitters: Iterable<WeightedItem>, count: number): WeightedItem[] {
  const sums = new Map<string, number>();
  for (const { item, weight } of hitters) sums.set(item, (sums.get(item) ?? 0) + weight);
  const all = Array.from(sums, ([item, weight]) => ({ item, weight }));
  return all.sort((a, b) => b.weight - a.weight || (a.item < b.item ? -1 : 1)).slice(0, count);
}
