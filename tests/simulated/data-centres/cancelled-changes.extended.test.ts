/** Tests what `docs/operating/data-centres.md` says about cancelling an evacuation or a fence. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RingApi } from '@torc/control/ring-api';
import { nodesInDc, type SimRing } from '@torc/testkit/sim-ring';
import { assertAllKeysRead, KEYS, start, startRing } from '../recovery/ring.ts';

function apiOf(ring: SimRing): RingApi {
  return new RingApi(ring.node('a1'), ring.sim('a1').clock);
}

async function accept(ring: SimRing, request: Promise<object>): Promise<void> {
  const outcome = await ring.world.settle(request);
  assert.ok(!('refused' in outcome), JSON.stringify(outcome));
}

test('a data centre with its own replica count gives up its replicas even if its evacuation is cancelled', async () => {
  const ring = await startRing('cancelled evacuation with counts', {
    members: [...nodesInDc('a', 3), ...nodesInDc('b', 2)],
    replicaCount: 5,
    replicaCountByDc: [
      { dc: 'a', replicaCount: 3 },
      { dc: 'b', replicaCount: 2 },
    ],
  });
  const { dcs, growth } = apiOf(ring);
  await accept(ring, dcs.apply({ action: 'evacuate', dc: 'b' }));
  await accept(ring, growth.cancel(1));
  assert.notEqual(dcs.list()[1]?.replicas, 0);
  await ring.world.until(() => growth.list()[0]?.state === 'cancelled' && dcs.list()[1]?.replicas === 0);
  await assertAllKeysRead(ring, 'a1', 'a');
});

test('a cancelled fence leaves every key on three nodes, and the suggested rebalance completes', async () => {
  const ring = await startRing('cancelled fence', { members: [...nodesInDc('a', 3), ...nodesInDc('b', 1)] });
  const { dcs, growth } = apiOf(ring);
  ring.sim('b1').crash('process');
  await ring.world.pass(5000);
  await accept(ring, dcs.apply({ action: 'fence', dc: 'b' }));
  ring.sim('a3').crash('process');
  await accept(ring, growth.cancel(1));
  await start(ring, 'a3');
  await ring.world.until(() => growth.list()[0]?.state === 'cancelled', { withinMs: 180_000 });
  for (const id of ['a1', 'a2', 'a3']) for (const key of KEYS) assert.deepEqual(ring.storedValues(id, key), ['a']);

  const refusal = await ring.world.settle(dcs.apply({ action: 'evacuate', dc: 'b' }));
  assert.match(JSON.stringify(refusal), /run torc rebalance/);
  await accept(ring, growth.apply({ kind: 'rebalance' }));
  await ring.world.until(() => growth.list().at(-1)?.state === 'done', { withinMs: 180_000 });
});
