/** Reads under WATCH in a cluster run. `npm run sim -- --watches` runs further seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { levelText } from '@torc/base/consistency-level';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import { ALL_READ_LEVELS } from '@torc/sim/cluster/watch-workload';

test('under faults, transactions commit after reads at every level, and are serializable', async () => {
  const run = new ClusterRun({
    seed: 1,
    dcs: 2,
    operations: 1200,
    pace: 'dense',
    changes: 0,
    hasCollections: false,
    hasWatches: true,
  });
  const { violations, reached } = await run.run();
  assert.deepEqual(violations, []);
  const missing = ALL_READ_LEVELS.filter(
    (level) => !reached.has(`watch: committed after a read at ${levelText(level)}`),
  );
  assert.deepEqual(missing, []);
});
