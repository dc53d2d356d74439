/** Table access for library functions. It ignores metamethods, but respects the read-only flag and spends steps. */
import { READ_ONLY_MESSAGE, tableAssignmentError } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { LuaTable } from '../runtime/table.ts';
import type { Value } from '../runtime/values.ts';

/** Lua adds no position to the errors of this function, because they arise inside a library. */
export function rawSet(runtime: Runtime, table: LuaTable, key: Value, value: Value): void {
  const problem = tableAssignmentError(table, key);
  if (problem !== undefined) throw runtime.errorWithValue(problem);
  runtime.spend(1);
  runtime.store(table, key, value);
}

export function checkWritable(runtime: Runtime, table: LuaTable): void {
  if (table.isReadOnly) throw runtime.errorWithValue(READ_ONLY_MESSAGE);
}

/** Returns the first position from `start` on that has a value, or -1. */
export function nextOccupiedTableSlot(runtime: Runtime, table: LuaTable, start: number): number {
  const { positionCount } = table;
  for (let position = start; position < positionCount; position += 1) {
    runtime.spend(1);
    if (table.valueAt(position) !== undefined) return position;
  }
  return -1;
}

export function forEachEntry(runtime: Runtime, table: LuaTable, visit: (key: Value, value: Value) => void): void {
  for (let at = nextOccupiedTableSlot(runtime, table, 0); at >= 0; at = nextOccupiedTableSlot(runtime, table, at + 1)) {
    visit(table.keyAt(at), table.valueAt(at));
  }
}

/** Returns the number of entries and the largest key if all keys are positive integers, and otherwise `undefined`. */
export function entryCountAndMaxIndexIfArray(
  runtime: Runtime,
  table: LuaTable,
): { count: number; maxIndex: number } | undefined {
  const shape = { count: 0, maxIndex: 0 };
  for (let at = nextOccupiedTableSlot(runtime, table, 0); at >= 0; at = nextOccupiedTableSlot(runtime, table, at + 1)) {
    const key = table.keyAt(at);
    if (typeof key !== 'number' || key < 1 || !Number.isInteger(key)) return undefined;
    shape.count += 1;
    shape.maxIndex = Math.max(shape.maxIndex, key);
  }
  return shape;
}
