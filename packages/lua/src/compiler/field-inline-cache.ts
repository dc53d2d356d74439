/**
 * Reads a field with a constant name at one site. It remembers the position at which it last found the name, because
 * the tables that reach a site usually have the same keys in the same order. That makes `redis.call` two array reads.
 */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { index } from '../runtime/operators.ts';
import { LuaTable } from '../runtime/table.ts';
import type { Value } from '../runtime/values.ts';

export class FieldInlineCache {
  readonly #name: string;
  readonly #site: OperationSourceLocation;
  #position = 0;

  constructor(name: string, site: OperationSourceLocation) {
    this.#name = name;
    this.#site = site;
  }

  read(frame: Frame, object: Value): Value {
    if (object instanceof LuaTable) {
      const { keys } = object;
      const isCached = this.#position < keys.length && keys[this.#position] === this.#name;
      const value = isCached ? object.values[this.#position] : this.#search(frame, object);
      if (value !== undefined || object.metatable === undefined) return value;
    }
    frame.site = this.#site;
    return index(frame.runtime, object, this.#name);
  }

  #search(frame: Frame, table: LuaTable): Value {
    frame.runtime.spendOnScan(this.#name);
    const position = table.entryOf(this.#name);
    if (position < 0) return undefined;
    this.#position = position;
    return table.values[position];
  }
}
