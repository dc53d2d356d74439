/** Readers of a ring's change feed in a whole simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';

test('readers keep their copies under random faults', async () => {
  const plan = {
    seed: 1,
    operations: 200,
    pace: 'trickle',
    dcs: 1,
    hasCollections: false,
    hasEpisodes: false,
  } as const;
  const { violations, reached } = await new ClusterRun({ ...plan, hasFeeds: true }).run();
  assert.deepEqual([violations, reached.has('judged: copies from a feed')], [[], true]);
});
