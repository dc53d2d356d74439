/** Compares a table with a `Map` under generated writes and removals. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import fc from 'fast-check';
import { LuaTable } from '../../src/runtime/table.ts';
import type { Value } from '../../src/runtime/values.ts';

const keys = fc.oneof(
  fc.integer({ min: 1, max: 12 }),
  fc.constantFrom<Value>(0, -1, 1.5, true, '1', 'a', 'b', '__proto__'),
);
const writes = fc.array(fc.tuple(keys, fc.constantFrom<Value>(undefined, false, 7)), { maxLength: 150, size: 'max' });

it('a table matches a reference Map in lookups and traversal, and its length is a valid Lua border', () => {
  const property = fc.property(writes, (steps) => {
    const table = new LuaTable();
    const model = new Map<Value, Value>();
    for (const [key, value] of steps) {
      table.set(key, value);
      if (value === undefined) model.delete(key);
      else model.set(key, value);
      const length = table.length();
      assert.ok((length === 0 || model.has(length)) && !model.has(length + 1));
    }
    for (const [key] of steps) assert.equal(table.get(key), model.get(key));
    for (let position = 0; position < table.positionCount; position += 1) {
      if (table.valueAt(position) === undefined) continue;
      const key = table.keyAt(position);
      assert.ok(model.delete(key));
      table.set(key, undefined);
      assert.equal(table.positionAfter(key), position + 1);
    }
    assert.equal(model.size, 0);
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
});

it('the order of a table does not depend on when it is first traversed', () => {
  const names = fc.integer({ min: 0, max: 24 }).map((n) => `k${n}`);
  const fields = fc.array(fc.tuple(names, fc.constantFrom<Value>(undefined, 7)), { maxLength: 30, size: 'max' });
  const orderOf = (table: LuaTable): Value[] =>
    Array.from({ length: table.positionCount }, (_, at) => table.valueAt(at) && table.keyAt(at));
  const property = fc.property(fields, fc.constantFrom(0, 4), fc.constantFrom(0, 4), (steps, arraySize, nodeCount) => {
    const [early, late] = [new LuaTable([], arraySize, nodeCount), new LuaTable([], arraySize, nodeCount)];
    for (const [key, value] of steps) {
      early.positionAfter(key);
      early.set(key, value);
      late.set(key, value);
    }
    assert.deepEqual(orderOf(late), orderOf(early));
  });
  fc.assert(property, { seed: 1, numRuns: 300 });
});
