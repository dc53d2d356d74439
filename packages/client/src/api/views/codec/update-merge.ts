/**
 * Applies the changes that an update's function has made to the stored JSON, by a three-way merge of:
 *
 * - `stored`: the JSON in the store;
 * - `before`: the value that the function received. The schema may have transformed, added and removed parts;
 * - `after`: the value that the function returned.
 *
 * A part that is equal in `before` and `after` keeps its stored form, even if it has moved. A stored property that the
 * function never saw stays too.
 */
import { groupBy } from '@torc/base/group-by';
import { invalidAt, type Place } from './invalid-value.ts';
import { roundedNumberOf } from './json-text.ts';
import {
  childOf,
  type Container,
  copyTree,
  isContainer,
  isReordered,
  isSameTree,
  leavesOf,
  matchElements,
  namesOf,
} from './value-tree.ts';

export class UpdateMerge {
  /** A copy, because the function may modify its argument. */
  readonly before: unknown;
  readonly #isEncoded: boolean;
  readonly #place: Place;
  /** The stored numbers that JavaScript cannot represent, by their rounded values. */
  #exactNumbers: ReadonlyMap<number | undefined, readonly unknown[]> = new Map();
  /** Maps each container that the function received to its copy. */
  readonly #copies = new Map<unknown, unknown>();
  /** Maps each container of `before` to its stored form, with the elements of an array in the order of `before`. */
  readonly #storedForms = new Map<unknown, { readonly whole: unknown; readonly children: unknown }>();

  /** `isEncoded` says that both values have passed through the view's `encode`, so that any part can be stored. */
  constructor(before: unknown, isEncoded: boolean, place: Place) {
    this.#place = place;
    this.before = copyTree(before, (original, copy) => this.#copies.set(original, copy));
    this.#isEncoded = isEncoded;
  }

  /** Returns the schema's new input. */
  apply(stored: unknown, after: unknown): unknown {
    const isLong = (leaf: unknown): boolean => Math.abs(roundedNumberOf(leaf) ?? 0) > Number.MAX_SAFE_INTEGER;
    this.#exactNumbers = groupBy([...new Set(leavesOf(stored).filter(isLong))], roundedNumberOf);
    this.#pair(stored, this.before);
    return this.#merge(stored, this.before, after);
  }

  #pair(stored: unknown, before: unknown): void {
    if (stored === undefined || !isContainer(before)) return;
    let children = stored;
    if (Array.isArray(stored) && Array.isArray(before)) {
      // The schema may have sorted or filtered the array.
      const isAligned = stored.length === before.length && !isReordered(stored, before);
      if (!isAligned) children = matchElements(stored, before).map((at): unknown => stored[at ?? -1]);
    }
    this.#storedForms.set(before, { whole: stored, children });
    for (const name of namesOf(before)) this.#pair(childOf(children, name), before[name]);
  }

  #merge(stored: unknown, before: unknown, after: unknown): unknown {
    const origin = this.#copies.get(after);
    const moved = origin === before ? undefined : this.#storedForms.get(origin);
    if (moved !== undefined) return this.#merge(moved.whole, origin, after);
    // Encoded values are merged further, because they may have defaults that are not stored yet.
    const isWhole = !(this.#isEncoded && isObject(stored) && isObject(after));
    if (stored !== undefined && isWhole && (isSameTree(before, after) || isSameTree(stored, after))) return stored;
    if (!isContainer(after)) return typeof after === 'number' ? this.#unrounded(after) : after;
    if (Array.isArray(after))
      return this.#mergeArray(Array.isArray(stored) && Array.isArray(before) ? before : [], after);
    return isObject(stored) && isObject(before)
      ? this.#mergeObject(stored, before, after)
      : this.#mergeObject({}, {}, after);
  }

  /** Restores a long number that the function has copied to another place. */
  #unrounded(value: number): unknown {
    const [exact = value, other] = this.#exactNumbers.get(value) ?? [];
    if (other === undefined) return exact;
    const message =
      'JavaScript cannot tell two of its long numbers apart: change their objects in place, without copying';
    throw invalidAt(this.#place, [{ message }]);
  }

  #mergeArray(before: readonly unknown[], after: readonly unknown[]): unknown[] {
    const stored = this.#storedForms.get(before)?.children;
    const indexes = new Map(before.map((element, at) => [element, at]));
    const known = after.map((element) =>
      this.#copies.has(element) ? indexes.get(this.#copies.get(element)) : undefined,
    );
    return matchElements(before, after, known).map((source = -1, at) =>
      this.#merge(childOf(stored, source), before[source], after[at]),
    );
  }

  #mergeObject(stored: Container, before: Container, after: Container): Container {
    const has = (object: Container, name: string): boolean => childOf(object, name) !== undefined;
    // With a schema that renames properties, the function has to build a new input, in which omissions are deliberate.
    const isRebuilt =
      Object.keys(after).some((name) => has(stored, name) && !has(before, name)) &&
      Object.keys(before).some((name) => !has(stored, name) && has(before, name) && !has(after, name));
    const mergeProperty = (name: string): unknown => {
      const [kept, seen, next] = [childOf(stored, name), childOf(before, name), childOf(after, name)];
      if (next === undefined) return seen !== undefined || isRebuilt ? undefined : kept;
      // The schema has added this part, and will add it again.
      if (kept === undefined && !this.#isEncoded && isSameTree(seen, next)) return undefined;
      return this.#merge(kept, seen, next);
    };
    const names = [...new Set([...Object.keys(after), ...Object.keys(stored)])];
    return Object.fromEntries(names.map((name) => [name, mergeProperty(name)]));
  }
}

function isObject(value: unknown): value is Container {
  return isContainer(value) && !Array.isArray(value);
}
