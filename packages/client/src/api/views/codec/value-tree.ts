/**
 * Compares and edits values as trees. Plain objects and arrays are containers, and all other values are leaves. A
 * property that is `undefined` counts as absent. Except for `copyTree`, the functions need a value without cycles.
 */
import { inspect, isDeepStrictEqual, types } from 'node:util';
import { groupBy } from '@torc/base/group-by';

/** Published in `docs/reference/limits.md`. A circular value also reaches it. */
export const MAX_DEPTH = 1000;

const TOO_DEEP = Symbol('circular or too deep');
/** The properties that identify an element of an array, in order of preference. */
const ID_NAMES = ['id', '_id', 'uuid', 'key'];
const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null };

export type Path = readonly (string | number)[];
export type Container = Record<string | number, unknown>;

/** A part in which two values differ. `from` or `to` is `undefined` if that value lacks the part. */
export interface Difference {
  readonly path: Path;
  readonly from: unknown;
  readonly to: unknown;
}

export function isContainer(value: unknown): value is Container {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value) as object | null;
  // Test runners such as Jest have built-in prototypes of their own, so those are not recognized by their identity.
  if (Array.isArray(value)) return Array.isArray(prototype);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

export function namesOf(container: Container): Iterable<string | number> {
  return Array.isArray(container) ? container.keys() : Object.keys(container);
}

/** Ignores inherited properties, because data may have a property named `constructor` or `__proto__`. */
export function childOf(value: unknown, name: string | number): unknown {
  return isContainer(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

export function partAt(value: unknown, path: Path): unknown {
  return path.reduce(childOf, value);
}

/** Copies the containers and dates of a value, and cuts off its cycles. `onCopy` is called for each container. */
export function copyTree(root: unknown, onCopy?: (original: object, copy: object) => void): unknown {
  const ancestors = new Set<object>();
  const visit = (value: unknown): unknown => {
    if (!isContainer(value)) return types.isDate(value) ? new Date(value.getTime()) : value;
    if (ancestors.has(value) || ancestors.size >= MAX_DEPTH) return TOO_DEEP;
    ancestors.add(value);
    const copy = (Array.isArray(value) ? [...value] : { ...value }) as Container;
    for (const name of namesOf(copy)) if (typeof copy[name] === 'object') copy[name] = visit(copy[name]);
    ancestors.delete(value);
    onCopy?.(value, copy);
    return copy;
  };
  return visit(root);
}

/** Returns a copy of `root` in which each of the given parts has the value `to`. */
export function withChanges(root: unknown, changes: readonly Difference[]): unknown {
  const copy = copyTree(root);
  for (const { path, to } of changes) {
    if (path.length === 0) return to;
    const property = { value: to, enumerable: true, writable: true, configurable: true };
    Object.defineProperty(partAt(copy, path.slice(0, -1)), path.at(-1) as string, property);
  }
  return copy;
}

export function isSameTree(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (!haveSameShape(a, b)) return isSameLeaf(a, b);
  for (const name of namesOfBoth(a, b)) if (!isSameTree(childOf(a, name), childOf(b, name))) return false;
  return true;
}

export function areSameAt(path: Path, a: unknown, b: unknown): boolean {
  return isSameTree(partAt(a, path), partAt(b, path));
}

export function isAddition({ from }: Difference): boolean {
  return from === undefined;
}

/** Lists the smallest parts that differ. An array whose length or order has changed is one such part. */
export function differencesOf(from: unknown, to: unknown, path: Path = [], found: Difference[] = []): Difference[] {
  if (haveSameShape(from, to)) {
    const countBefore = found.length;
    for (const name of namesOfBoth(from, to)) {
      const [a, b] = [childOf(from, name), childOf(to, name)];
      if (a !== b) differencesOf(a, b, [...path, name], found);
    }
    if (found.length === countBefore || !Array.isArray(from) || !isReordered(from, to as unknown[])) return found;
    found.length = countBefore;
  } else if (isSameLeaf(from, to)) return found;
  found.push({ path, from, to });
  return found;
}

export function leavesOf(value: unknown): unknown[] {
  return isContainer(value) ? Object.values(value).flatMap(leavesOf) : [value];
}

/** Whether `to` has the elements of `from`, possibly edited, in another order. */
export function isReordered(from: readonly unknown[], to: readonly unknown[]): boolean {
  const sources = matchElements(from, to);
  if (sources.includes(undefined) || sources.every((source, at) => source === at)) return false;
  // Small numbers that a schema has transformed may equal those of another element by chance.
  return sources.every((source, at) => {
    const [old, fresh] = [new Set(traitsOf(from[source as number])), traitsOf(to[at])];
    const shared = fresh.filter((trait) => old.has(trait));
    return source === at || 2 * shared.length > Math.min(old.size, fresh.length) || shared.some(isDistinctive);
  });
}

/**
 * Returns, for each element of `to`, the index of the element of `from` that it stems from, if any. `known` has the
 * matches that are certain. The others go by equality, and then by id. Elements without ids go by other unique
 * properties, and last by position.
 */
export function matchElements(
  from: readonly unknown[],
  to: readonly unknown[],
  known: readonly (number | undefined)[] = [],
): (number | undefined)[] {
  const sources = to.map((_, at) => known[at]);
  const taken = new Set(sources);
  const match = (sourceOf: (at: number) => number | undefined): void => {
    for (const at of to.keys()) {
      if (sources[at] !== undefined) continue;
      const source = sourceOf(at);
      if (!taken.has(source)) taken.add((sources[at] = source));
    }
  };
  if (from.length === to.length) match((at) => (isSameTree(from[at], to[at]) ? at : undefined));
  const free = [...from.keys()].filter((at) => !taken.has(at));
  if (free.length === 0 || !sources.includes(undefined)) return sources;

  const [old, fresh] = [from.map((value) => traitsOf(value).sort()), to.map((value) => traitsOf(value).sort())];
  const equals = groupBy(free.reverse(), (at) => String(old[at]));
  match((at) => equals.get(String(fresh[at]))?.pop());

  const byId = ID_NAMES.map((name) => ({
    name,
    indexes: new Map(from.map((one, at) => [childOf(one, name), at])),
  })).find(
    ({ indexes }) => indexes.size === from.length && [...indexes.keys()].every((id) => /string|number/.test(typeof id)),
  );
  if (byId !== undefined) {
    match((at) => byId.indexes.get(childOf(to[at], byId.name)));
    return sources;
  }

  const owners = new Map<string, number | undefined>();
  for (const [at, traits] of old.entries()) {
    for (const trait of traits) owners.set(trait, owners.has(trait) || taken.has(at) ? undefined : at);
  }
  const ownerOf = (traits: readonly string[] = []): number | undefined => {
    const [owner, other] = new Set(traits.flatMap((trait) => owners.get(trait) ?? []));
    return other === undefined ? owner : undefined;
  };
  match((at) => ownerOf(fresh[at]?.filter(isDistinctive)));
  match((at) => ownerOf(fresh[at]));

  if (from.length === to.length) match((at) => (mayBeEdited(old[at] ?? [], fresh[at] ?? []) ? at : undefined));
  return sources;
}

/** Describes each leaf by its path and its value. */
function traitsOf(value: unknown, path = ''): string[] {
  if (isContainer(value)) return Object.entries(value).flatMap(([name, child]) => traitsOf(child, `${path}.${name}`));
  if (typeof value === 'string' || types.isDate(value)) return [`${path}=${JSON.stringify(value)}`];
  return typeof value === 'number' || typeof value === 'boolean' || value === null ? [`${path}=${value}`] : [];
}

/** Whether the trait is a string, a long number or an id. A small number is often a position that is reassigned. */
function isDistinctive(trait: string): boolean {
  return /"$|\d{7}$/.test(trait.slice(-7)) || ID_NAMES.some((name) => trait.startsWith(`.${name}=`));
}

/** An element with several fields counts as new, not as edited, if all of them differ. */
function mayBeEdited(old: readonly string[], fresh: readonly string[]): boolean {
  return old.length <= 1 || new Set([...old, ...fresh]).size < old.length + fresh.length;
}

function haveSameShape(a: unknown, b: unknown): boolean {
  if (!isContainer(a) || !isContainer(b)) return false;
  return Array.isArray(a) ? Array.isArray(b) && a.length === b.length : !Array.isArray(b);
}

function namesOfBoth(a: unknown, b: unknown): Iterable<string | number> {
  return Array.isArray(a) ? a.keys() : new Set([...Object.keys(a as object), ...Object.keys(b as object)]);
}

function isSameLeaf(a: unknown, b: unknown): boolean {
  if (Object(a) !== a || Object(b) !== b) return a === b || Object.is(a, b);
  if (isContainer(a) || isContainer(b)) return false;
  // Two runs of a schema create different closures, which are equal only in their descriptions.
  if (!isDeepStrictEqual(a, b) && inspect(a, IN_FULL) !== inspect(b, IN_FULL)) return false;
  const [first, other, again] = [exposedStateOf(a as object), exposedStateOf(b as object), exposedStateOf(a as object)];
  return first.every((part, at) => Object.is(part, other[at]) || !Object.is(part, again[at]));
}

/** Returns the results of the getters and of `toJSON` of an instance's class, which may show its private fields. */
function exposedStateOf(instance: object): unknown[] {
  if (typeof instance === 'function' || types.isDate(instance) || ArrayBuffer.isView(instance)) return [];
  const members = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(instance) ?? {}));
  return members.map(([name, member]) => {
    try {
      return JSON.stringify(name === 'toJSON' ? instance : member.get?.call(instance));
    } catch (error) {
      return String(error);
    }
  });
}
