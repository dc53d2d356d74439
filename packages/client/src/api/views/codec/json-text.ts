/**
 * Guards against the changes that a round trip through JSON makes: to values that JSON cannot represent, and to numbers
 * that another program has written, such as a 64-bit id or `1.0`.
 */
import { randomUUID } from 'node:crypto';
import { types } from 'node:util';
import type { SchemaIssue } from './standard-schema.ts';
import { isContainer, MAX_DEPTH, namesOf, type Path } from './value-tree.ts';

/** The position and the time of a `Date` in a value. */
export type FoundDate = readonly [path: Path, timeMs: number];

/**
 * Marks a string that stands for a number. It is random, so no data has it. Unlike the objects of `JSON.rawJSON`, such
 * strings are compared by value, which the merge of an update needs.
 */
const MARK = `number-${randomUUID()}:`;
const MARKED_NUMBER = new RegExp(`"${MARK}([^"]+)"`, 'g');
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g;

/** Parses valid JSON. A number that JavaScript would write differently becomes a leaf that `exactTextOf` restores. */
export function parseExactly(text: string): unknown {
  let isInString = false;
  const marked = text.replaceAll(TOKEN, (token) => {
    if (token === '"') isInString = !isInString;
    return token === '"' || isInString || String(Number(token)) === token ? token : `"${MARK}${token}"`;
  });
  return JSON.parse(marked);
}

/** Returns the nearest JavaScript number for such a leaf, and `undefined` for any other value. */
export function roundedNumberOf(leaf: unknown): number | undefined {
  return typeof leaf === 'string' && leaf.startsWith(MARK) ? Number(leaf.slice(MARK.length)) : undefined;
}

export function exactTextOf(value: unknown): string {
  const text = JSON.stringify(value);
  return text.includes(MARK) ? text.replaceAll(MARKED_NUMBER, '$1') : text;
}

/** Returns the first part of `value` that JSON would change or drop. Valid dates are added to `dates` instead. */
export function findDamage(
  value: unknown,
  dates: FoundDate[] = [],
  path: (string | number)[] = [],
): SchemaIssue | undefined {
  if (isJsonPrimitive(value)) return undefined;
  if (typeof value !== 'object' || value === null) {
    return damageAt(path, typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`);
  }
  if (path.length >= MAX_DEPTH) return { message: `it is circular, or nested more than ${MAX_DEPTH} levels deep` };
  if (!isContainer(value)) {
    if (!types.isDate(value)) {
      return damageAt(path, `an instance of ${value.constructor?.name || 'a class'}: the option encode can convert it`);
    }
    if (Number.isNaN(value.getTime())) return damageAt(path, 'an invalid Date');
    dates.push([[...path], value.getTime()]);
    return undefined;
  }
  for (const name of namesOf(value)) {
    const item = value[name];
    if (isJsonPrimitive(item) || (item === undefined && !Array.isArray(value))) continue;
    path.push(name);
    const damage = findDamage(item, dates, path);
    if (damage !== undefined) return damage;
    path.pop();
  }
  return undefined;
}

function isJsonPrimitive(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'boolean' || value === null || Number.isFinite(value);
}

function damageAt(path: Path, what: string): SchemaIssue {
  return { message: `JSON cannot represent ${what}`, path };
}
