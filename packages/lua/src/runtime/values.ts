/**
 * Lua's values in JavaScript. `nil` is `undefined`, a number is a double, and a string is a byte string: each of its
 * characters is below 256 (Latin-1). All other values are instances of the three classes that `Value` names, so a
 * script can never hold an object of the host.
 */
import type { LuaTable } from './table.ts';

export type Value = undefined | boolean | number | string | LuaTable | LuaFunction | Userdata;

/**
 * The results of a call. A single result needs no array, which saves an allocation in most calls. `undefined` is one
 * `nil`, and `NO_VALUES` is no result at all.
 */
export type CallResults = Value | readonly Value[];

export const NO_VALUES: readonly Value[] = [];

export abstract class LuaFunction {
  /** Runs the function. Host code uses `Runtime.call` instead, which also counts the step and the call depth. */
  abstract invoke(args: readonly Value[]): CallResults;
}

/** An opaque value that is equal only to itself. The only one is `cjson.null`. */
export class Userdata {
  /** The text that `tostring` returns. */
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export const isResultList = Array.isArray as (results: CallResults) => results is readonly Value[];

export function firstResultOf(results: CallResults): Value {
  return isResultList(results) ? results[0] : results;
}

export function resultListOf(results: CallResults): readonly Value[] {
  return isResultList(results) ? results : [results];
}

export function isTruthy(value: Value): boolean {
  return value !== undefined && value !== false;
}

/** V8 has many representations of strings. After seeing more than four, `text.charCodeAt` is a slow method lookup. */
export function byteAt(text: string, at: number): number {
  return String.prototype.charCodeAt.call(text, at);
}

/** Returns the name that Lua's `type` function gives. */
export function typeName(value: Value): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return typeof value;
  if (value instanceof LuaFunction) return 'function';
  return value instanceof Userdata ? 'userdata' : 'table';
}
