/** Implements `cjson.encode`. Bytes above 127 are copied unchanged. An empty table is an object by default. */
import { formatNumber } from '../../numbers/format.ts';
import type { LuaError } from '../../runtime/errors.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { LuaTable } from '../../runtime/table.ts';
import { byteAt, isTruthy, typeName, type Value } from '../../runtime/values.ts';
import { entryCountAndMaxIndexIfArray, nextOccupiedTableSlot } from '../raw-access.ts';
import { StringBuilder } from '../string-builder.ts';
import { ARRAY_MARKER_METAFIELD, JSON_NULL, type Settings } from './settings.ts';

const SHORT_ESCAPES = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't' }),
);

/** The escape sequence of each byte that needs one. */
const ESCAPES: readonly (string | undefined)[] = Array.from({ length: 256 }, (_, code) => {
  const short = SHORT_ESCAPES.get(String.fromCharCode(code));
  if (short !== undefined) return `\\${short}`;
  return code < 32 || code === 127 ? `\\u${code.toString(16).padStart(4, '0')}` : undefined;
});

export function encodeJson(runtime: Runtime, settings: Settings, value: Value): string {
  const output = new StringBuilder(runtime);
  new Encoder(runtime, settings, output).value(value, 0);
  return output.finish();
}

class Encoder {
  readonly #runtime: Runtime;
  readonly #settings: Settings;
  readonly #output: StringBuilder;

  constructor(runtime: Runtime, settings: Settings, output: StringBuilder) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#output = output;
  }

  value(value: Value, depth: number): void {
    if (typeof value === 'string') this.#string(value);
    else if (typeof value === 'number') this.#output.add(this.#number(value));
    else if (typeof value === 'boolean') this.#output.add(String(value));
    else if (value === undefined || value === JSON_NULL) this.#output.add('null');
    else if (value instanceof LuaTable) {
      if (depth >= this.#settings.encodeMaxDepth) {
        throw this.#runtime.error(`Cannot serialise, excessive nesting (${depth + 1})`);
      }
      this.#runtime.checkStack(2 * depth);
      const isMarked = isTruthy(value.metatable?.get(ARRAY_MARKER_METAFIELD));
      const length = isMarked ? this.#runtime.lengthOf(value) : this.#arrayLength(value);
      if (isMarked || length > 0) this.#array(value, length, depth + 1);
      else this.#object(value, depth + 1);
    } else throw this.#error(value, 'type not supported');
  }

  /** Returns 0 if the table must be encoded as an object. */
  #arrayLength(table: LuaTable): number {
    const shape = entryCountAndMaxIndexIfArray(this.#runtime, table);
    if (shape === undefined) return 0;
    const { sparseRatio, sparseSafeLength, convertsSparseArrays } = this.#settings;
    const { count, maxIndex } = shape;
    if (sparseRatio === 0 || maxIndex <= count * sparseRatio || maxIndex <= sparseSafeLength) return maxIndex;
    if (convertsSparseArrays === 'on') return 0;
    throw this.#error(table, 'excessively sparse array');
  }

  #array(table: LuaTable, length: number, depth: number): void {
    this.#output.add('[');
    for (let index = 1; index <= length; index += 1) {
      if (index > 1) this.#output.add(',');
      this.value(table.get(index), depth);
    }
    this.#output.add(']');
  }

  #object(table: LuaTable, depth: number): void {
    const first = nextOccupiedTableSlot(this.#runtime, table, 0);
    this.#output.add('{');
    for (let at = first; at >= 0; at = nextOccupiedTableSlot(this.#runtime, table, at + 1)) {
      const key = table.keyAt(at);
      if (at > first) this.#output.add(',');
      if (typeof key === 'string') this.#string(key);
      else if (typeof key === 'number') this.#string(this.#number(key));
      else throw this.#error(key, 'table key must be a number or string');
      this.#output.add(':');
      this.value(table.valueAt(at), depth);
    }
    this.#output.add('}');
  }

  #string(text: string): void {
    const output = this.#output;
    output.add('"');
    let start = 0;
    for (let at = 0, { length } = text; at < length; at += 1) {
      const escape = ESCAPES[byteAt(text, at)];
      if (escape === undefined) continue;
      output.add(text.slice(start, at) + escape);
      start = at + 1;
    }
    output.add(start === 0 ? text : text.slice(start));
    output.add('"');
  }

  #number(value: number): string {
    const { encodesInvalidNumbers, numberPrecision } = this.#settings;
    this.#runtime.spendOnFormat(value);
    if (Number.isFinite(value)) return formatNumber(value, numberPrecision);
    if (encodesInvalidNumbers === 'off') throw this.#error(value, 'must not be NaN or Inf');
    if (encodesInvalidNumbers === 'null') return 'null';
    return Number.isNaN(value) ? 'nan' : formatNumber(value);
  }

  #error(value: Value, reason: string): LuaError {
    return this.#runtime.error(`Cannot serialise ${typeName(value)}: ${reason}`);
  }
}
