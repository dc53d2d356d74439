/** Compares the counts and searches that take words at a time with a loop over single bits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { bitAt, countBits, findBit } from '../../src/bits/bit-strings.ts';

const START = 3;
const run = fc.tuple(fc.oneof(fc.constantFrom(0, 0xff), fc.nat(0xff)), fc.integer({ min: 1, max: 40 }));

test('any range of any string has the count and the first positions that its bits have', async () => {
  await fc.assert(
    fc.property(fc.array(run, { minLength: 1, maxLength: 5 }), fc.nat(), fc.nat(), (runs, a, b) => {
      const value = runs.flatMap(([byte, length]) => Array<number>(length).fill(byte));
      const bytes = Uint8Array.from([0xaa, 0xaa, 0xaa, ...value]);
      const [first = 0, last = 0] = [a % (8 * value.length), b % (8 * value.length)].sort((x, y) => x - y);
      const bits = Array.from({ length: last - first + 1 }, (_, n) => bitAt(bytes, START, bytes.length, first + n));
      assert.equal(countBits(bytes, START, first, last), bits.filter(Boolean).length);
      for (const bit of [0, 1])
        assert.equal(findBit(bytes, START, first, last, bit), bits.includes(bit) ? first + bits.indexOf(bit) : -1);
    }),
    { seed: 1, numRuns: 1000 },
  );
});
