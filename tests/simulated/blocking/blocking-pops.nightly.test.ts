/** Blocking pops on a simulated ring, with more seeds than in the extended tier. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runBlockingPopWorkload } from '@torc/sim/workloads/blocking-pops';

for (let seed = 2; seed <= 12; seed += 1) {
  test(`blocking pops lose no element or wake-up in splits and failovers, seed ${seed}`, async () => {
    const { violations } = await runBlockingPopWorkload({ seed, faults: ['split', 'crash', 'cut', 'stop', 'crash'] });
    assert.deepEqual(violations, []);
  });
}
