/** The collector on a ring's leaders, also through a failover. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPageCollectorWorkload } from '../../src/workloads/page-collector.ts';

for (const seed of [1, 2]) {
  test(`deleted elements stay deleted and their space returns on every replica, seed ${seed}`, async () => {
    assert.deepEqual(await runPageCollectorWorkload(seed, []), []);
  });
}
