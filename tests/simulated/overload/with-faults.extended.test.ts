/** One short cluster run with an overload among its faults. The nightly tier runs hours of them. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';

it('an overload builds a backlog, and the ring recovers with its data intact', async () => {
  const plan = { seed: 1, pace: 'bursts', operations: 200, faults: 4, changes: 0, hasOverload: true } as const;
  const { violations, reached } = await new ClusterRun({ ...plan, hasEpisodes: false }).run();
  assert.deepEqual(violations, []);
  for (const branch of ['backlog beyond the timeout', 'recovery judged', 'leftovers judged'])
    assert.ok(reached.has(`overload: ${branch}`), branch);
});
