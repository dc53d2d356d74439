/** Recovery points of commands across slots in a whole simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';

test('every point equals its snapshot, with whole commands and all earlier writes, under random faults', async () => {
  const plan = { seed: 2, operations: 600, pace: 'trickle', hasCollections: true } as const;
  const { violations, reached } = await new ClusterRun({ ...plan, hasTransactions: true, hasPoints: true }).run();
  assert.deepEqual(violations, []);
  assert.deepEqual(
    ['all keys', 'changed keys', 'a patch'].filter((branch) => !reached.has(`point: ${branch}`)),
    [],
  );
});
