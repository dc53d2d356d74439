/** A short form of `costs.nightly.test.ts`. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { assertConstantCycleCost, assertLogarithmicCost, rangeRemovalCost } from './costs.ts';

describe('the costs of collections', () => {
  test('an operation on ten times as many elements needs at most twice the page I/O', () => {
    assertLogarithmicCost(2000, 20_000, 2);
  });

  test('removing a range of 8,000 members needs under 800 page lookups and 30,000 written bytes', () => {
    const { lookups, bytes } = rangeRemovalCost(16_000);
    assert.ok(lookups < 800 && bytes < 30_000, `${lookups} lookups and ${bytes} bytes`);
  });

  test('page I/O per add and remove does not grow over 6,000 repetitions', () => assertConstantCycleCost(500, 6000));
});
