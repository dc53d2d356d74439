/**
 * Regression tests for simulation seeds in which a node refused to start. One start crashed between a rename and the
 * directory sync, and the next start relied on the new name, which could still be lost.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SingleNodeCrashRun } from '@torc/sim/runs/node-run';
import { BASE_STEP_WEIGHTS } from '@torc/sim/runs/workload-script';

const STEPS = 120;
const RESTLESS = { ...BASE_STEP_WEIGHTS, jump: 10, restart: 4 };

for (const [seed, weights, name] of [
  [79, RESTLESS, 'frequent restarts'],
  [34, RESTLESS, 'frequent restarts'],
  [149, RESTLESS, 'frequent restarts'],
  [287, BASE_STEP_WEIGHTS, 'default weights'],
] as const) {
  test(`a crash between rename and directory sync does not block a later start (${name}, seed ${seed})`, async () => {
    const { violations, incarnations: lives } = await new SingleNodeCrashRun({ seed, steps: STEPS, weights }).run();
    assert.deepEqual(violations, []);
    assert.ok(lives > 1);
  });
}

test('simulations with frequent restarts and clock jumps violate no invariant (seeds 1 to 40)', async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const { violations } = await new SingleNodeCrashRun({ seed, steps: STEPS, weights: RESTLESS }).run();
    assert.deepEqual(violations, [], `seed ${seed}`);
  }
});
