/** Compares a table with a `Map` under generated writes and removals. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { LuaTable } from '../../src/runtime/table.ts';
import type { Value } from '../../src/runtime/values.ts';

const LONG_KEY_BYTES = 16 * 1024;

const keys = fc.oneof(
  fc.integer({ min: 1, max: 12 }),
  fc.constantFrom<Value>(0, -1, 1.5, true, '1', 'a', 'b', '__proto__'),
);
const writes = fc.array(fc.tuple(keys, fc.constantFrom<Value>(undefined, false, 7)), { maxLength: 150, size: 'max' });

function assertMatchesMap(steps: readonly (readonly [Value, Value])[]): void {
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
}

it('a table matches a reference Map in lookups and traversal, and its length is a valid Lua border', async () => {
  await fc.assert(fc.property(writes, assertMatchesMap), { seed: 1, numRuns: 200 });
});

it('a large table matches a reference Map when some keys are strings of 16 KiB', async () => {
  const names = Array.from({ length: 80 }, (_, n) => String(n).padStart(n % 4 === 0 ? LONG_KEY_BYTES : 0, 'k'));
  const write = fc.tuple(fc.constantFrom(...names), fc.constantFrom<Value>(undefined, 7));
  await fc.assert(fc.property(fc.array(write, { minLength: 400, maxLength: 400 }), assertMatchesMap), {
    seed: 1,
    numRuns: 5,
  });
});

it('strings of 16 KiB never become keys of a Map, in which all strings of that length collide', (t) => {
  const names = Array.from({ length: 40 }, (_, n) => String(n).padStart(LONG_KEY_BYTES, 'k'));
  const table = new LuaTable();
  const { mock } = t.mock.method(Map.prototype, 'set');
  for (const name of names) table.set(name, true);
  mock.restore();
  assert.equal(mock.calls.filter((call) => names.includes(call.arguments[0] as string)).length, 0);
  assert.ok(names.every((name) => table.get(name)));
});

it('the order of a table does not depend on when it is first traversed', async () => {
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
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
