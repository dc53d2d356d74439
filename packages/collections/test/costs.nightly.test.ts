/** Costs in very large collections, and after many cycles. `TORC_TREE_ELEMENTS` sets the size. */
import { describe, test } from 'node:test';
import { assertConstantCycleCost, assertLogarithmicCost } from './costs.ts';

const SIZE = Number(process.env['TORC_TREE_ELEMENTS'] ?? 1_000_000);

describe('the costs of large collections', () => {
  test(`an operation on ${SIZE} elements needs at most 3 times the page I/O of one on 100,000`, (context) => {
    for (const line of assertLogarithmicCost(100_000, SIZE, 3)) context.diagnostic(line);
  });

  test('page I/O per add and remove does not grow over a million repetitions', () =>
    assertConstantCycleCost(1000, 1_000_000));
});
