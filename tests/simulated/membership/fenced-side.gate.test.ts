/** A data centre that is fenced while it runs has no majority for anything, although it never learns of the fence. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RingApi } from '@torc/control/ring-api';
import { type FencedRingShape, runFencedSideScenario } from '@torc/sim/workloads/fenced-side';
import { nodesInDc, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const SHAPES: Readonly<Record<string, FencedRingShape>> = {
  'most members and half of the replicas': { e: [3, 2], w: [2, 2] },
  'half of the members and of the replicas': { e: [1, 1], w: [1, 1] },
  'most members and a third of the replicas': { e: [3, 1], n: [1, 1], w: [1, 1] },
};

for (const [name, shape] of Object.entries(SHAPES)) {
  test(`a fenced data centre with ${name} decides nothing`, async () => {
    assert.deepEqual(await runFencedSideScenario(1, [], shape), []);
  });
}

/** `counts` has the members and the replicas of the data centres `e` and `w`. */
function startRing({ e, w }: Record<'e' | 'w', [number, number]>, options: SimRingOptions = {}): Promise<SimRing> {
  return SimRing.start({
    members: [...nodesInDc('e', e[0]), ...nodesInDc('w', w[0])],
    replicaCount: e[1] + w[1],
    replicaCountByDc: Object.entries({ e, w }).flatMap(([dc, [, replicaCount]]) =>
      replicaCount > 0 ? [{ dc, replicaCount }] : [],
    ),
    partitionBits: 1,
    partitionsPerMember: 0,
    hasFixedLatency: true,
    ...options,
  });
}

function apiAt(ring: SimRing, id: string): RingApi {
  return new RingApi(ring.node(id), ring.sim(id).clock);
}

async function hasMajority(ring: SimRing, id: string): Promise<boolean> {
  return String(await ring.pipeline(id)('SENTINEL ckquorum mymaster')).startsWith('OK');
}

async function cutOffAndWait(ring: SimRing, ...ids: string[]): Promise<void> {
  ring.cutOff(...ids);
  await ring.world.pass(4000);
}

test('most members without most replicas have no majority', async () => {
  const ring = await startRing({ e: [3, 1], w: [2, 2] }, { absent: ['e1', 'e2', 'e3'] });
  ring.cutOff('e1', 'e2', 'e3');
  for (const id of ['e1', 'e2', 'e3']) await ring.startNode(id);
  await ring.world.pass(4000);
  assert.equal(await hasMajority(ring, 'e1'), false);
});

test('the master of a half that may be fenced closes its connections, and ROLE calls it a replica', async () => {
  const ring = await startRing({ e: [2, 2], w: [2, 2] });
  const master = String(await ring.pipeline('e1')('SENTINEL get-master-addr-by-name mymaster')).slice(0, 2);
  await ring.pipeline('e1')('SENTINEL replicas mymaster');
  const socket = ring.openSocket(master, () => {});
  socket.receive(Buffer.from('GET key\r\n'));
  await cutOffAndWait(ring, `${master[0]}1`, `${master[0]}2`);
  assert.ok(socket.destroyed);
  assert.match(String(await ring.pipeline(master)('ROLE')), /^slave/);
});

test('half of a ring with most voters adds no weight and evacuates nothing, but can remove a lost member', async () => {
  const ring = await startRing({ e: [3, 2], w: [2, 2] });
  await cutOffAndWait(ring, 'w1', 'w2');
  const { dcs, growth } = apiAt(ring, 'e1');
  for (const change of [
    () => growth.apply({ kind: 'weight', node: 'e2', weight: 200 }),
    () => dcs.apply({ action: 'evacuate', dc: 'w' }),
  ])
    assert.match(JSON.stringify(await ring.world.settle(change())), /may have fenced this node/);
  const removal = await ring.world.settle(growth.apply({ kind: 'remove', node: 'w1', allowsFewerCopies: true }));
  assert.doesNotMatch(JSON.stringify(removal), /may have fenced this node/);
});

test('an evacuated data centre with most members has no majority when it is cut off', async () => {
  const ring = await startRing({ e: [3, 2], w: [2, 2] });
  assert.ok(!('refused' in (await ring.world.settle(apiAt(ring, 'w1').dcs.apply({ action: 'evacuate', dc: 'e' })))));
  await ring.world.until(() => apiAt(ring, 'w1').dcs.list()[0]?.replicas === 0, { stepMs: 200 });
  await cutOffAndWait(ring, 'e1', 'e2', 'e3');
  assert.deepEqual([await hasMajority(ring, 'e1'), await hasMajority(ring, 'w1')], [false, true]);
});

for (const replicas of [1, 0]) {
  test(`a fence from a side with ${replicas} replicas of each key needs --accept-loss`, async () => {
    const ring = await startRing({ e: [2, 2], w: [1, replicas] });
    await cutOffAndWait(ring, 'e1', 'e2');
    const { dcs } = apiAt(ring, 'w1');
    const request = { action: 'fence', dc: 'e' } as const;
    assert.match(JSON.stringify(await ring.world.settle(dcs.plan(request))), /keep their own majority/);
    assert.match(JSON.stringify(await ring.world.settle(dcs.apply(request))), /refused.*--accept-loss/);
    assert.ok(!('refused' in (await ring.world.settle(dcs.apply(request, true)))));
  });
}

test('the plan of a fence warns if the other side can fence this one too', async () => {
  for (const replicas of [1, 2]) {
    const ring = await startRing({ e: [1, 1], w: [2, replicas] });
    await cutOffAndWait(ring, 'e1');
    const plan = await ring.world.settle(apiAt(ring, 'w1').dcs.plan({ action: 'fence', dc: 'e' }));
    assert.equal(JSON.stringify(plan).includes('can fence this side too'), replicas === 1);
  }
});
