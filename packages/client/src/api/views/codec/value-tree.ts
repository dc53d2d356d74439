/**
 * Compares and edits values as trees. Plain objects and arrays are containers, and all other values are leaves. A
 * property that is `undefined` counts as absent. Except for `copyTree`, the functions need a value without cycles.
 */
import { inspect, isDeepStrictEqual, types } from 'node:util';

/** Published in `docs/reference/limits.md`. A circular value also reaches it. */
export const MAX_DEPTH = 1000;

/** Replaces a cycle in the result of `copyTree`. */
export const TOO_DEEP: symbol = Symbol('circular or too deep');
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

/** Copies the containers and dates of a value, and cuts off its cycles. `onVisit` gets each original container. */
export function copyTree(root: unknown, onVisit?: (container: Container) => void): unknown {
  const ancestors = new Set<object>();
  const visit = (value: unknown): unknown => {
    if (!isContainer(value)) return types.isDate(value) ? new Date(value.getTime()) : value;
    if (ancestors.has(value) || ancestors.size >= MAX_DEPTH) return TOO_DEEP;
    ancestors.add(value);
    const copy = (Array.isArray(value) ? [...value] : { ...value }) as Container;
    for (const name of namesOf(copy)) if (typeof copy[name] === 'object') copy[name] = visit(copy[name]);
    ancestors.delete(value);
    onVisit?.(value);
    return copy;
  };
  return visit(root);
}

/** Returns a copy of `root` in which each of the given parts has the value `to`. */
export function withChanges(root: unknown, changes: readonly Omit<Difference, 'from'>[]): unknown {
  const copy = copyTree(root);
  for (const { path, to } of changes) {
    if (path.length === 0) return to;
    const property = { value: to, enumerable: true, writable: true, configurable: true };
    Object.defineProperty(partAt(copy, path.slice(0, -1)), path.at(-1) as string, property);
  }
  return copy;
}

/** Returns a copy of `root` without these properties. An index in a path stands for every element of its array. */
export function withoutProperties(root: unknown, paths: readonly Path[]): unknown {
  const remove = (value: unknown, [name, ...rest]: Path): void => {
    if (!isContainer(value) || name === undefined) return;
    if (typeof name === 'number') for (const element of Object.values(value)) remove(element, rest);
    else if (rest.length > 0) remove(childOf(value, name), rest);
    else Reflect.deleteProperty(value, name);
  };
  const copy = copyTree(root);
  const patternOf = (path: Path): string => JSON.stringify(path.map((name) => (typeof name === 'number' ? 0 : name)));
  for (const path of new Map(paths.map((one) => [patternOf(one), one])).values()) remove(copy, path);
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

/** Lists the smallest parts that differ. An array whose length has changed is one such part. */
export function differencesOf(from: unknown, to: unknown, path: Path = [], found: Difference[] = []): Difference[] {
  if (haveSameShape(from, to)) {
    for (const name of namesOfBoth(from, to)) {
      const [a, b] = [childOf(from, name), childOf(to, name)];
      if (a !== b) differencesOf(a, b, [...path, name], found);
    }
  } else if (!isSameLeaf(from, to)) found.push({ path, from, to });
  return found;
}

export function leavesOf(value: unknown): unknown[] {
  return isContainer(value) ? Object.values(value).flatMap(leavesOf) : [value];
}

export function areSameKind(a: unknown, b: unknown): boolean {
  return isContainer(a) && isContainer(b) && Array.isArray(a) === Array.isArray(b);
}

function haveSameShape(a: unknown, b: unknown): boolean {
  return areSameKind(a, b) && (!Array.isArray(a) || a.length === (b as unknown[]).length);
}

function namesOfBoth(a: unknown, b: unknown): Iterable<string | number> {
  return Array.isArray(a) ? a.keys() : new Set([...Object.keys(a as object), ...Object.keys(b as object)]);
}

function isSameLeaf(a: unknown, b: unknown): boolean {
  if (Object(a) !== a || Object(b) !== b) return a === b || Object.is(a, b);
  if (isContainer(a) || isContainer(b)) return false;
  // Two runs of a schema create different closures, which are equal only in their descriptions.
  return isDeepStrictEqual(a, b) || inspect(a, IN_FULL) === inspect(b, IN_FULL);
}
