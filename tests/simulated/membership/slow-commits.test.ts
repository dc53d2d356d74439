/** Tests the steps of a move on a ring whose commits are slow, as they are under overload. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { SimRing } from '@torc/testkit/sim-ring';

test('a new placement waits for a write whose commit takes 600 ms', async () => {
  const ring = await SimRing.start({ unsharded: [], partitionBits: 0, partitionsPerMember: 0, hasFixedLatency: true });
  const { world } = ring;
  const [leader = '', ...followers] = ring.replicas('key');
  world.network.slow([leader], followers, { latencyFactor: 300 });
  const run = ring.pipeline(leader);
  for (let n = 0; n < 3; n += 1) assert.deepEqual(await run('SET key 1'), ['OK']);
  const reordered = (topology: Topology): Topology => {
    const actors = ring.replicas('key').map((id) => ring.sim(id).actor);
    return changeReplicas(topology, [{ placementClass: 'main', partition: 0, kind: 'order', actors }]);
  };
  const next = reordered(world.topology);
  world.clock.setTimer(5, () => {
    for (const { running } of world.members) void running.ring.adopt(next);
  });
  assert.deepEqual(await run('INCR key'), [2]);
});
