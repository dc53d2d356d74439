/** Computes the result of one SORT in memory, within limits. Elements and values have one character per byte. */
import type { Call } from '../call.ts';
import { mergeSortInSteps } from '../collection-reads/sorting.ts';
import { CommandAborted, TorcLimitError } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { KeyPattern, bytesAsText } from './key-pattern.ts';
import type { SortOptions } from './sort-options.ts';
import type { SortSource } from './sort-source.ts';
import { parseSortWeight } from './sort-weight.ts';

/** Each element, and each value of a pattern, counts with its length and `ITEM_BYTES` (`docs/reference/limits.md`). */
const ITEM_BYTES = 96;

interface Item {
  readonly element: string;
  /** Undefined if an alphabetic sort has found no value for the element. */
  readonly weight: number | string | undefined;
}

export class Sorter {
  readonly #options: SortOptions;
  readonly #by: KeyPattern | undefined;
  readonly #gets: readonly KeyPattern[];
  /** Whether even the order of an unsorted set must be the same on every server, as in Redis. */
  readonly #mustBeDeterministic: boolean;
  readonly #maxBytes: number;
  #usedBytes = 0;
  readonly #pace = new YieldPacer();

  constructor(call: Call, options: SortOptions) {
    this.#options = options;
    this.#maxBytes = call.node.limits.sortBytes;
    this.#by = options.by === undefined || !options.sorts ? undefined : new KeyPattern(call, options.by);
    this.#gets = options.gets.map((pattern) => new KeyPattern(call, pattern));
    this.#mustBeDeterministic = options.storeArg !== undefined || call.session.isScript;
  }

  /** Returns the elements, or the values of the GET patterns for each. `undefined` stands for a missing value. */
  *result(source: SortSource): TimeSlicedSteps<readonly (string | undefined)[]> {
    const elements = yield* this.#selected(source);
    if (this.#gets.length === 0) return elements;
    this.#use(elements.length * this.#gets.length * ITEM_BYTES);
    const values: (string | undefined)[] = [];
    for (const element of elements) {
      for (const pattern of this.#gets) {
        values.push(this.#valueOf(pattern, element));
        if (this.#pace.shouldYield(0)) yield;
      }
    }
    return values;
  }

  /** Returns the elements within the LIMIT, in their final order. */
  *#selected(source: SortSource): TimeSlicedSteps<string[]> {
    const { count: limit, isAlphabetic, isDescending, offset, sorts } = this.#options;
    const first = Math.min(offset, source.count);
    const count = Math.min(limit < 0 ? Infinity : limit, source.count - first);
    if (sorts || (!source.isOrdered && this.#mustBeDeterministic)) {
      const items = yield* this.#weigh(yield* this.#load(source, 0, source.count), isAlphabetic || !sorts);
      const sorted = yield* mergeSortInSteps(items, isDescending ? (a, b) => compareItems(b, a) : compareItems);
      return sorted.slice(first, first + count).map(({ element }) => element);
    }
    if (!isDescending || !source.isOrdered) return yield* this.#load(source, first, count);
    return (yield* this.#load(source, source.count - first - count, count)).reverse();
  }

  *#load(source: SortSource, first: number, count: number): TimeSlicedSteps<string[]> {
    this.#use(count * ITEM_BYTES);
    const elements: string[] = [];
    for (const next = source.readFrom(first); elements.length < count;) {
      const element = next();
      this.#use(element.length);
      elements.push(bytesAsText(element));
      if (this.#pace.shouldYield(0)) yield;
    }
    return elements;
  }

  *#weigh(elements: readonly string[], isAlphabetic: boolean): TimeSlicedSteps<Item[]> {
    const by = this.#by;
    if (by !== undefined) this.#use(elements.length * ITEM_BYTES);
    const items: Item[] = [];
    for (const element of elements) {
      const text = by === undefined ? element : this.#valueOf(by, element);
      items.push({ element, weight: isAlphabetic ? text : numberIn(text ?? '') });
      if (this.#pace.shouldYield(0)) yield;
    }
    return items;
  }

  #valueOf(pattern: KeyPattern, element: string): string | undefined {
    const value = pattern.valueFor(element);
    this.#use(value?.length ?? 0);
    return value;
  }

  #use(sizeBytes: number): void {
    this.#usedBytes += sizeBytes;
    if (this.#usedBytes <= this.#maxBytes) return;
    throw new TorcLimitError(
      `ERR SORT may use at most ${this.#maxBytes} bytes of memory: sort fewer elements, or keep them in a sorted set`,
    );
  }
}

function numberIn(text: string): number {
  const weight = parseSortWeight(text);
  if (weight === undefined) throw new CommandAborted("ERR One or more scores can't be converted into double");
  return weight;
}

/** As in Redis, a missing weight comes first, and only equal numbers are ordered by their elements. */
function compareItems(a: Item, b: Item): number {
  if (a.weight === b.weight) {
    return typeof a.weight !== 'number' || a.element === b.element ? 0 : a.element < b.element ? -1 : 1;
  }
  return a.weight === undefined || (b.weight !== undefined && a.weight < b.weight) ? -1 : 1;
}
