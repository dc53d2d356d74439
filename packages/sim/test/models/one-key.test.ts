import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OneKeyVersioningModel, type InjectedVersioningBugs } from '@torc/sim/models/one-key';
import { SimRandom } from '@torc/sim/random';

const SEEDS = 2000;

/** The first seed whose run loses an acknowledged write, or -1. */
function firstLoss(broken: InjectedVersioningBugs, seeds = SEEDS): number {
  for (let seed = 0; seed < seeds; seed += 1) {
    const model = new OneKeyVersioningModel(new SimRandom(seed), { replicas: 3, steps: 30, broken });
    if (model.run().length > 0) return seed;
  }
  return -1;
}

test(`the production versioning rules lose no write in ${SEEDS} interleavings`, () => {
  assert.equal(firstLoss({}), -1);
});

test('version vectors with plain counters lose an acknowledged write when a replica loses data', () => {
  assert.notEqual(firstLoss({ plainCounters: true }), -1);
});

test('replicating only the newest sibling loses an acknowledged write', () => {
  assert.notEqual(firstLoss({ deltas: true }), -1);
});

test("the model loses an acknowledged write if a replica's version vector still claims writes that it lost", () => {
  assert.notEqual(firstLoss({ keepFloor: true }), -1);
});
