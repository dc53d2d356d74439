/**
 * Applies the changes of an update's function to the stored JSON. It is a three-way merge of that JSON, of the value
 * that the function received, and of the value that it returned.
 *
 * 1. A part that the function has not changed keeps its stored form, such as the digits of a long number.
 * 2. A *hidden* property, which the function never saw, stays only with its own object: the top level, an object that
 *    the function has returned or spread, or one with the same `id` in the same place. Any other object is new, and so
 *    is one whose `id` has changed.
 */
import { types } from 'node:util';
import { invalidAt, type Place } from './invalid-value.ts';
import { exactTextOf, findDamage, roundedNumberOf } from './json-text.ts';
import type { SchemaRuns } from './schema-runs.ts';
import { type SchemaRun, wrongPartsOf } from './stored-form.ts';
import {
  areSameAt,
  areSameKind,
  childOf,
  copyTree,
  differencesOf,
  isAddition,
  isContainer,
  isSameTree,
  leavesOf,
  namesOf,
  partAt,
  TOO_DEEP,
  withChanges,
} from './value-tree.ts';

/** An enumerable property, so that a spread copies it. It exists only while the function runs. */
const ORIGIN = Symbol('stored object');
const ID = ['id'];
/** Published in `docs/reference/limits.md`. */
const MAX_TRIED_PROPERTIES = 256;

const ADVICE = {
  restructured: 'the schema restructures this part, so an update cannot preserve it: write the whole value with put',
  rounded: 'JavaScript cannot tell two of its long numbers apart: change their objects in place, without copying',
};

interface Update {
  readonly place: Place;
  /** The stored JSON, from `parseExactly`. */
  readonly stored: unknown;
  /** A copy of the schema's output, and the form in which `put` would store that. */
  readonly seen: unknown;
  readonly before: unknown;
  readonly keepsHidden: boolean;
}

/** A part of the output of a schema or of `encode`, and the part of the input that it was made from, if known. */
interface Pair {
  readonly from: unknown;
  readonly to: unknown;
  /** False if only the position suggests the source, although the conversion may have moved the part. */
  readonly isCertain: boolean;
  readonly children: ReadonlyMap<string | number, Pair>;
}

/** A returned part is the `same` as a pair, has only its `place`, or is unrelated and only borrows stored `forms`. */
type Relation = 'same' | 'place' | 'forms';

export class UpdateMerge {
  readonly #update: Update;
  readonly #root: Pair;
  /** The origins of the containers that the function has received or copied, and of the values of `ORIGIN`. */
  readonly #origins = new Map<unknown, Pair | undefined>();
  /** The stored numbers beyond the safe integers that the function receives, by their rounded values. */
  readonly #longNumbers: ReadonlyMap<unknown, readonly unknown[]>;
  #keepsForms = true;

  constructor(update: Update) {
    const isLong = (leaf: unknown): boolean => typeof leaf === 'number' && Math.abs(leaf) > Number.MAX_SAFE_INTEGER;
    const received = new Set(leavesOf(update.before).filter(isLong));
    const long = leavesOf(update.stored).filter((leaf) => received.has(parsedLeafOf(leaf)));
    this.#longNumbers = Map.groupBy(new Set(long), parsedLeafOf);
    this.#root = pairOf(update.stored, update.before);
    this.#update = update;
  }

  /** Runs the function, and records the origins of the objects that it returns. */
  async track<T>(seen: T, change: (value: T) => unknown): Promise<unknown> {
    // The schema's output may have frozen or shared objects.
    const value = leavesOf(this.#update.seen).includes(TOO_DEEP) ? seen : (copyTree(seen) as T);
    const pairs = new Map(containersOf(this.#root).map((pair) => [pair.to, pair]));
    const elements = new Set([...pairs.keys()].filter((one) => Array.isArray(one)).flat());
    for (const { from, to, isCertain } of containersOf(pairOf(value, this.#root.to))) {
      const [pair, mark] = [pairs.get(to) as Pair, Symbol()];
      if (!isContainer(from)) continue;
      const origin = isCertain ? pair : { ...pair, isCertain };
      this.#origins.set(from, origin).set(mark, origin);
      const needsMark = hiddenNamesOf(pair).length > 0 || (elements.has(to) && hasOtherForm(pair));
      if (needsMark && pair !== this.#root && !Array.isArray(from)) Reflect.set(from, ORIGIN, mark);
    }
    let given: unknown;
    try {
      return (given = await change(value));
    } finally {
      copyTree(given, (object) => {
        const origin = object === given ? undefined : this.#origins.get(Reflect.get(object, ORIGIN));
        if (origin !== undefined && !this.#origins.has(object)) this.#origins.set(object, origin);
      });
      for (const one of this.#origins.keys()) if (isContainer(one)) Reflect.deleteProperty(one, ORIGIN);
    }
  }

  /** Returns the JSON to store. `put` would store the function's result `given` as `after`, which gives the `run`. */
  *mergedWith(given: unknown, after: unknown, run: SchemaRun | undefined): SchemaRuns<unknown> {
    for (const { from, to, isCertain } of given === after ? [] : containersOf(pairOf(given, after))) {
      const origin = this.#origins.get(from);
      if (!this.#origins.has(to) && (isCertain || isSameTree(origin?.to, to))) this.#origins.set(to, origin);
    }
    const root = this.#origins.get(after) ?? this.#root;
    const { place, stored } = this.#update;
    const merged = this.#merge(after, root, 'same');
    if (run === undefined || (yield* readsAs(run, merged, given))) return isSameTree(merged, stored) ? stored : merged;

    // The schema migrates the value. Store the function's result, with the hidden properties that have no effect on it.
    this.#keepsForms = false;
    const whole = this.#merge(after, root, 'same');
    if (yield* readsAs(run, whole, given)) return whole;
    const hidden = differencesOf(whole, after).filter(({ to }) => to === undefined);
    if (hidden.length > MAX_TRIED_PROPERTIES) throw invalidAt(place, [{ message: ADVICE.restructured }]);
    let kept = withChanges(whole, hidden);
    for (const { path, from } of hidden) {
      const tried = withChanges(kept, [{ path, to: from }]);
      if (yield* readsAs(run, tried, given)) kept = tried;
    }
    return kept;
  }

  #merge(after: unknown, found: Pair | undefined, relation: Relation): unknown {
    const isParallel = found !== undefined && areSameKind(found.from, found.to) && areSameKind(found.to, after);
    // If the schema has made this part from an object, that object may have hidden properties.
    const isForm = !isParallel && found?.from !== undefined && (relation === 'same' || !isContainer(found.from));
    const mayKeep = this.#keepsForms && (this.#update.keepsHidden || !isContainer(found?.from));
    if (isForm && mayKeep && isSameTree(found.to, after)) return found.from;
    if (!isContainer(after)) {
      this.#requireDistinctNumbers(after);
      return this.#longNumbers.get(after)?.[0] ?? after;
    }
    const pair = isParallel ? found : pairOf(undefined, undefined);
    if (Array.isArray(after)) return this.#mergeArray(after, pair, relation);
    const entries = Object.entries(after).flatMap(([name, next]) =>
      next === undefined ? [] : [[name, this.#mergeChild(next, pair.children.get(name), relation)] as const],
    );
    const isOwner = this.#update.keepsHidden && relation === 'same' && this.#hasOwnSource(pair, after);
    const hidden = isOwner ? hiddenNamesOf(pair).filter((name) => childOf(after, name) === undefined) : [];
    return Object.fromEntries([...entries, ...hidden.map((name) => [name, childOf(pair.from, name)] as const)]);
  }

  /** Stored forms are checked by a read. If that has failed, the schema may have moved any object that it changed. */
  #hasOwnSource(pair: Pair, after: unknown): boolean {
    const { from, to, isCertain } = pair;
    if (this.#keepsForms) return isCertain || isSameTree(to, after);
    const hasSameId = idOf(to) !== undefined && areSameAt(ID, from, to);
    return pair === this.#root || (isCertain && (hasSameId || isUnchanged(from, to)));
  }

  #requireDistinctNumbers(part: unknown): void {
    if (this.#longNumbers.size > 0 && leavesOf(part).some((leaf) => (this.#longNumbers.get(leaf)?.length ?? 0) > 1))
      throw invalidAt(this.#update.place, [{ message: ADVICE.rounded }]);
  }

  /** `pair` is the part that was in this place, and `relation` is that of their parents. */
  #mergeChild(after: unknown, pair: Pair | undefined, relation: Relation): unknown {
    if (!isContainer(after)) return this.#merge(after, pair, relation);
    const origin = this.#origins.get(after);
    if (origin !== undefined && areSameAt(ID, origin.to, after)) return this.#merge(after, origin, 'same');
    if (relation === 'forms' || !areSameAt(ID, pair?.to, after)) return this.#merge(after, origin ?? pair, 'forms');
    return this.#merge(after, pair, Array.isArray(after) ? relation : idOf(after) === undefined ? 'place' : 'same');
  }

  #mergeArray(after: readonly unknown[], pair: Pair, relation: Relation): unknown {
    const isInPlace = ({ from, to }: Pair): boolean => Array.isArray(to) || this.#origins.get(from)?.to === to;
    // The stored array may have another order, and elements that the schema filters out.
    const isUntouched = relation === 'same' && this.#keepsForms && isSameTree(pair.to, after);
    const isComplete = (): boolean => this.#update.keepsHidden && !differencesOf(pair.from, pair.to).some(isAddition);
    if (isUntouched && isComplete() && containersOf(pairOf(after, pair.to)).every(isInPlace)) return pair.from;
    const elements = [...pair.children.values()];
    const byId = Map.groupBy(elements, ({ to }) => idOf(to));
    const byValue = Map.groupBy(elements.toReversed(), ({ to }) => textOf(to));
    const texts = after.map(textOf);
    const copies = Map.groupBy(texts, (text) => text);
    // Without an origin, an element has a known source only if it is unedited, and no equal one has come or gone.
    const isKnown = texts.map((text) => [1, copies.get(text)?.length].includes(byValue.get(text)?.length));
    return after.map((element, at) => {
      const sameId = idOf(element) === undefined ? undefined : byId.get(idOf(element));
      if (sameId?.length === 1) return this.#mergeChild(element, sameId[0], relation);
      if (!isKnown[at] && this.#origins.get(element) === undefined) this.#requireDistinctNumbers(element);
      const equal = byValue.get(texts[at]) ?? [];
      return this.#mergeChild(element, (equal.length > 1 ? equal.pop() : equal[0]) ?? elements[at], 'forms');
    });
  }
}

/** Whether each part of `json` reads as in the run, or else as it was given, which `encode` may have rounded. */
function* readsAs(run: SchemaRun, json: unknown, given: unknown): SchemaRuns<boolean> {
  const text = exactTextOf(json);
  if (text === run.text) return true;
  const wrong = yield* wrongPartsOf(run, text, () => true);
  if (wrong === undefined || wrong.length === 0) return wrong !== undefined;
  const unlikeGiven = new Set((yield* wrongPartsOf({ ...run, output: copyTree(given) }, text))?.map(String));
  return !wrong.some((path) => unlikeGiven.has(String(path)) || areSameAt(path, given, run.output));
}

function pairOf(from: unknown, to: unknown, isCertain = true): Pair {
  let [sources, areCertain] = [areSameKind(from, to) ? from : undefined, isCertain];
  if (Array.isArray(sources) && Array.isArray(to) && !(sources.length === to.length && isUnchanged(sources, to))) {
    // The conversion may have sorted or filtered the array.
    const [all, keyed] = [new Set<unknown>(sources), sourcesByKey(sources, to)];
    const mayBeInOrder = sources.length === to.length && !to.every((element) => all.has(element));
    const changedCount = sources.filter((source, at) => !isUnchanged(source, to[at])).length;
    areCertain &&= sources.length === 1 || (keyed?.isCertain ?? (mayBeInOrder && changedCount === 1));
    sources = keyed?.sources ?? (mayBeInOrder ? sources : undefined);
  }
  const names = isContainer(to) ? [...namesOf(to)] : [];
  const children = names.map((name) => [name, pairOf(childOf(sources, name), childOf(to, name), areCertain)] as const);
  return { from, to, isCertain, children: new Map(children) };
}

/** Whether the conversion has only added and removed properties, and restored dates. */
function isUnchanged(from: unknown, to: unknown): boolean {
  if (isContainer(to) && areSameKind(from, to))
    return [...namesOf(to)].every((name) => isUnchanged(childOf(from, name), to[name]));
  const leaf = types.isDate(to) && typeof from !== 'object' ? new Date(from as string) : from;
  return from === undefined || isSameTree(parsedLeafOf(leaf), to);
}

/**
 * Finds the elements' sources by the properties that are unique and have kept their values, if all of those agree. Only
 * an id or a string makes a changed element certain, because the schema may have computed a number, such as a rank.
 */
function sourcesByKey(from: unknown[], to: unknown[]): { sources: unknown[]; isCertain: boolean } | undefined {
  const keys = Object.keys(isContainer(to[0]) ? to[0] : {}).flatMap((name) => {
    const byValue = new Map(from.map((one) => [parsedLeafOf(childOf(one, name)), one]));
    const sources = to.map((element) => byValue.get(childOf(element, name)));
    const isKey = byValue.size === from.length && !byValue.has(undefined) && !sources.includes(undefined);
    return isKey && new Set(sources).size === to.length ? [{ name, sources }] : [];
  });
  const named = keys.filter(({ name }) => /(^|_)id$|Id$/.test(name) || typeof childOf(to[0], name) === 'string');
  const [first, ...others] = named.length > 0 ? named : keys;
  if (first === undefined || others.some((key) => key.sources.some((one, at) => one !== first.sources[at])))
    return undefined;
  return { sources: first.sources, isCertain: named.length > 0 || isUnchanged(first.sources, to) };
}

function parsedLeafOf(leaf: unknown): unknown {
  return roundedNumberOf(leaf) ?? leaf;
}

function containersOf(pair: Pair): Pair[] {
  return isContainer(pair.to) ? [pair, ...[...pair.children.values()].flatMap(containersOf)] : [];
}

function hiddenNamesOf({ from, to }: Pair): string[] {
  return areSameKind(from, to) ? Object.keys(from as object).filter((name) => childOf(to, name) === undefined) : [];
}

/** A date does not count, because it can be stored as it is. */
function hasOtherForm({ from, to }: Pair): boolean {
  return differencesOf(from, to).some((difference) => !types.isDate(difference.to));
}

function idOf(value: unknown): string | undefined {
  return textOf(partAt(value, ID) ?? undefined);
}

function textOf(value: unknown): string | undefined {
  return findDamage(value) === undefined ? JSON.stringify(value) : undefined;
}
