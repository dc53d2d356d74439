/** Compares the code that takes four registers at a time with loops over single ones. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  denseRegister,
  encodeRegisters,
  histogramOfValue,
  mergeRegisters,
  withSparseRegisterRaised,
} from '../../src/hyperloglog/encoding.ts';
import { Histogram, REGISTER_COUNT } from '../../src/hyperloglog/registers.ts';

/** The registers near both ends, so that many are neighbours. */
const index = fc.integer({ min: -40, max: 40 }).map((at) => (at + REGISTER_COUNT) % REGISTER_COUNT);
const registers = fc.constantFrom(32, 63).chain((max) =>
  fc.array(fc.tuple(index, fc.nat(max)), { size: 'medium' }).map((pairs) => {
    const all = new Uint8Array(REGISTER_COUNT);
    for (const [at, value] of pairs) all[at] = value;
    return all;
  }),
);

const countsOf = (histogram: Histogram) => Array.from({ length: 63 }, (_, n) => histogram.countOf(n + 1));

test('both encodings keep every register, and merging takes the higher one', async () => {
  await fc.assert(
    fc.property(registers, registers, fc.boolean(), (stored, own, maySparse) => {
      const value = encodeRegisters(stored, maySparse);
      if (!maySparse) assert.ok(stored.every((register, at) => denseRegister(value, at) === register));
      const used = stored.filter((register) => register > 0);
      const counts = Array.from({ length: 63 }, (_, n) => used.filter((register) => register === n + 1).length);
      assert.deepEqual(countsOf(histogramOfValue(value)), counts);
      assert.deepEqual(countsOf(Histogram.of(stored)), counts);
      const higher = own.map((register, at) => Math.max(register, stored[at] ?? 0));
      mergeRegisters(own, value);
      assert.deepEqual(own, higher);
    }),
    { seed: 1, numRuns: 100 },
  );
});

test('raising one sparse register in place gives the same bytes as encoding all of them', async () => {
  let splicedCount = 0;
  await fc.assert(
    fc.property(fc.array(fc.tuple(index, fc.constantFrom(1, 1, 2, 32)), { size: 'medium' }), (raises) => {
      const all = new Uint8Array(REGISTER_COUNT);
      for (const [at, register] of raises) {
        const spliced = withSparseRegisterRaised(encodeRegisters(all, true).slice(), at, register);
        all[at] = Math.max(all[at] ?? 0, register);
        if (spliced === undefined) continue;
        assert.deepEqual(spliced, encodeRegisters(all, true));
        splicedCount += 1;
      }
    }),
    { seed: 1, numRuns: 100 },
  );
  assert.ok(splicedCount > 100);
});
