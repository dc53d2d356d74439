/** A short form of `costs.deep.test.ts`. */
import { describe, test } from 'node:test';
import { assertAtMost, assertFlatCycles, assertLogarithmic, rangeRemovalCost } from './costs.ts';

describe('the costs of collections', () => {
  test('ten times the elements cost at most twice as much', () => {
    assertLogarithmic(3000, 30_000, 2);
  });

  test('removing a range eight times as large costs at most three times as much', () =>
    assertAtMost(3, rangeRemovalCost(24_000), rangeRemovalCost(3000), 'ZREMRANGEBYRANK'));

  test('cycles of adding and removing have a flat cost', () => assertFlatCycles(1000, 10_000));
});
