/** Blocking pops on a simulated ring. `npm run bugs` shows that this run detects the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runBlockingPopWorkload } from '@torc/sim/workloads/blocking-pops';

test('blocking pops lose no element or wake-up in failovers, leadership transfers and splits', async () => {
  const { violations, popped, unknown } = await runBlockingPopWorkload({
    seed: 1,
    faults: ['crash', 'cut', 'stop', 'split'],
  });
  assert.deepEqual(violations, []);
  assert.equal(unknown, 0);
  assert.ok(popped > 100, `${popped} elements were popped`);
});
