/** Tests that commands avoid a member that has just returned, because it is busy with its start and leads nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';
import { assertAllKeysRead, writeAll } from './ring.ts';

test('a node without a replica does not send commands to a former leader that has just returned', async () => {
  const ring = await SimRing.start({ nodes: 4, partitionBits: 6, partitionsPerMember: 0, hasFixedLatency: true });
  const { world } = ring;
  await world.pass(10_000);
  await writeAll(ring, 'n1', 'a');
  await ring.stopNode('n4');
  await world.pass(1000);
  await assertAllKeysRead(ring, 'n1', 'a');
  await ring.startNode('n4');
  await world.until(() => ring.node('n1').router.routes.isReachable(ring.sim('n4').actor));
  world.network.slow(['n4'], ['n1'], { latencyFactor: 200 });
  const beganMs = world.scheduler.nowMs();
  await assertAllKeysRead(ring, 'n1', 'a');
  const tookMs = world.scheduler.nowMs() - beganMs;
  assert.ok(tookMs < 400, `the reads took ${tookMs} ms`);
});
