/** The collector on a ring's leaders, also through a failover. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runListPageGarbageCollectionWorkload } from '@torc/sim/workloads/page-collector';

for (const seed of [1, 2]) {
  test(`deleted list elements stay deleted, and every replica reclaims their disk space, seed ${seed}`, async () => {
    assert.deepEqual(await runListPageGarbageCollectionWorkload(seed, []), []);
  });
}
