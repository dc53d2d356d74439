/** No client keeps a stale value, in both layouts and through faults. `npm run bugs` shows that the check can fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import { runClientCacheWorkload } from '@torc/sim/workloads/client-caches';

function assertChecked(counts: Readonly<Record<string, number>> = {}): void {
  for (const name of ['audited', 'dropped by an invalidation']) {
    assert.ok((counts[name] ?? 0) > 0, `no value was ${name}`);
  }
}

// Database 0 is sharded for an even seed, and unsharded for an odd one.
for (const seed of [0, 1]) {
  test(`caches stay current through a stalled link, a failover and an isolation, seed ${seed}`, async () => {
    const { violations, counts } = await runClientCacheWorkload(seed, [], ['lag', 'failover', 'isolation']);
    assert.deepEqual(violations, []);
    assertChecked(counts);
  });
}

test('caches stay current while members and layouts change', async () => {
  const options = { seed: 1, operations: 800, pace: 'trickle', dcs: 1, changes: 3, hasCollections: false } as const;
  const { violations, tracking } = await new ClusterRun({ ...options, changesLayout: true, hasTracking: true }).run();
  assert.deepEqual(violations, []);
  assertChecked(tracking);
});
