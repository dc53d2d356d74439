/** Walks and samples the entries of a collection, without the expired fields that a hash may still store. */
import type { FieldValueMap } from '@torc/collections/field-value-map';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';

export type RankIndexedEntries = Pick<FieldValueMap, 'cursor' | 'count'>;

export class UnexpiredEntries<Entries extends RankIndexedEntries = FieldValueMap> {
  readonly map: Entries;
  readonly count: number;
  readonly #isHidden: (() => boolean) | undefined;
  readonly #pace = new YieldPacer();

  /** `isHidden` judges the entry at the map's cursor. It is false for exactly `count` entries. */
  constructor(map: Entries, count: number = map.count, isHidden?: () => boolean) {
    this.map = map;
    this.count = count;
    this.#isHidden = count < map.count ? isHidden : undefined;
  }

  /** Whether the entry at the map's cursor is visible. */
  isVisible(): boolean {
    return this.#isHidden === undefined || !this.#isHidden();
  }

  /** Calls `visit` with the map's cursor at each entry. */
  *each(visit: () => void): TimeSlicedSteps {
    const { cursor } = this.map;
    for (let isAtEntry = cursor.seekRank(0); isAtEntry; isAtEntry = cursor.next()) {
      if (this.isVisible()) visit();
      if (this.#pace.shouldYield(0)) yield;
    }
  }

  /** Visits `count` entries that are picked uniformly and independently. There must be a visible entry. */
  *pickRepeated(random: () => number, count: number, visit: () => void): TimeSlicedSteps {
    const { cursor } = this.map;
    if (this.#isHidden === undefined || count < this.count) return yield* this.#draw(random, count, visit);
    // With this many picks, one walk is cheaper than the draws that would hit hidden entries.
    const ranks = new Uint32Array(this.count);
    let found = 0;
    yield* this.each(() => (ranks[found++] = cursor.rank()));
    for (let left = count; left > 0; left -= 1) {
      cursor.seekRank(ranks[Math.floor(random() * ranks.length)] as number);
      visit();
      if (this.#pace.shouldYield(0)) yield;
    }
  }

  /** Visits a uniformly chosen subset of `count` entries, in the map's order. `count` is at most `this.count`. */
  *pickDistinct(random: () => number, count: number, visit: () => void): TimeSlicedSteps {
    if (2 * count > this.count) return yield* this.#select(random, count, visit);
    const { cursor } = this.map;
    const ranks = new Uint32Array(count);
    // Each round replaces the duplicates, which are at most about half of the previous round's draws.
    for (let found = 0; found < count; found = moveDistinctToFront(ranks.sort())) {
      let at = found;
      yield* this.#draw(random, count - found, () => (ranks[at++] = cursor.rank()));
    }
    for (const rank of ranks) {
      cursor.seekRank(rank);
      visit();
      if (this.#pace.shouldYield(0)) yield;
    }
  }

  *#draw(random: () => number, count: number, visit: () => void): TimeSlicedSteps {
    const { map } = this;
    for (let left = count; left > 0;) {
      map.cursor.seekRank(Math.floor(random() * map.count));
      if (this.isVisible()) {
        visit();
        left -= 1;
      }
      if (this.#pace.shouldYield(0)) yield;
    }
  }

  /** Selection sampling: takes each entry with the probability (entries still wanted) / (entries left). */
  #select(random: () => number, count: number, visit: () => void): TimeSlicedSteps {
    let wanted = count;
    let unseen = this.count;
    return this.each(() => {
      if (random() * unseen < wanted) {
        visit();
        wanted -= 1;
      }
      unseen -= 1;
    });
  }
}

/** Returns the number of distinct values. */
function moveDistinctToFront(sorted: Uint32Array): number {
  let count = 0;
  for (const value of sorted) if (count === 0 || value !== sorted[count - 1]) sorted[count++] = value;
  return count;
}
