/** A short form of `costs.deep.test.ts`. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { assertFlatCycles, assertLogarithmic, rangeRemovalCost } from './costs.ts';

describe('the costs of collections', () => {
  test('ten times the elements cost at most twice as much', () => {
    assertLogarithmic(2000, 20_000, 2);
  });

  test('removing 8,000 members costs as much as the two leaves at the ends of their range', () => {
    const { lookups, bytes } = rangeRemovalCost(16_000);
    assert.ok(lookups < 800 && bytes < 30_000, `${lookups} lookups and ${bytes} bytes`);
  });

  test('cycles of adding and removing have a flat cost', () => assertFlatCycles(500, 6000));
});
