/**
 * Tests consensus on the cluster topology under faults. `npm run bugs` verifies that these runs detect planted bugs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TopologyConsensusSimulation } from '@torc/sim/agreement/agreement-run';

test('under faults, each epoch has one topology, no agreed change is lost, and a majority makes progress', async () => {
  const reached = new Set<string>();
  for (let seed = 0; seed < 25; seed += 1) {
    const run = new TopologyConsensusSimulation(seed);
    assert.deepEqual(await run.run(), [], `seed ${seed}`);
    for (const branch of run.probe.counts.keys()) reached.add(branch);
  }
  assert.deepEqual([...reached].sort(), ['agreed', 'topology: leap', 'topology: open proposal']);
});
