/** Benchmark values identify their key, and any changed byte is detected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BenchValueGenerator, MIN_VALUE_BYTES } from '../../src/bench/bench-values.ts';

const values = new BenchValueGenerator();
const number = fc.integer({ min: 0, max: 2 ** 31 });
const size = fc.oneof(fc.integer({ min: MIN_VALUE_BYTES, max: 300 }), fc.integer({ min: 60_000, max: 200_000 }));

test('a benchmark value of any size verifies under its own key, and fails under another key', async () => {
  await fc.assert(
    fc.property(number, number, size, (key, write, sizeBytes) => {
      const value = new BenchValueGenerator().make(key, write, sizeBytes);
      assert.equal(value.length, sizeBytes);
      assert.equal(values.findMismatch(key, value), undefined);
      assert.equal(values.findMismatch(key + 1, value), `its value belongs to key ${key}`);
    }),
    { numRuns: 30 },
  );
});

test('a benchmark value fails verification if any byte is changed', () => {
  const value = values.make(7, 12, 200);
  for (let at = 0; at < value.length; at += 1) {
    value[at] = (value[at] as number) ^ 1;
    assert.notEqual(values.findMismatch(7, value), undefined, `byte ${at}`);
    value[at] = (value[at] as number) ^ 1;
  }
  assert.equal(
    values.findMismatch(7, Buffer.from('somebody else wrote this')),
    'its value was not written by torc bench',
  );
});
