/** The upgrade of a ring to commands across slots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runTransactionUpgradeWorkload } from '@torc/sim/workloads/rolling-upgrade';

test('commands across slots wait for the last member to be upgraded, which then cannot be downgraded', async () => {
  assert.deepEqual(await runTransactionUpgradeWorkload(1, []), []);
});
