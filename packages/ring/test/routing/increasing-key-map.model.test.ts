/** Checks `IncreasingIntegerKeyMap` against a `Map`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { IncreasingIntegerKeyMap } from '../../src/routing/increasing-integer-key-map.ts';

test('the map behaves like a built-in Map for increasing keys with gaps, and removals in any order', async () => {
  const step = fc.tuple(fc.constantFrom(0, 0, 0, 0, 1, 1, 400, 1500), fc.nat(2));
  const property = fc.property(fc.array(step, { minLength: 50, maxLength: 100 }), (steps) => {
    const [map, model] = [new IncreasingIntegerKeyMap<string>(), new Map<number, string>()];
    let last = 0;
    for (const [gap, pick] of steps) {
      last += gap;
      if (gap > 0) {
        map.add(last, `v${last}`);
        model.set(last, `v${last}`);
      } else {
        const serial = [...model.keys()][pick] ?? last;
        assert.equal(map.take(serial), model.get(serial));
        model.delete(serial);
      }
      const listed: [number, string][] = [];
      map.forEach((value, serial) => listed.push([serial, value]));
      assert.deepEqual([map.size, listed], [model.size, [...model]]);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});
