/** Rings of uneven shapes lose each failure domain whose loss `torc replicas` reports as survivable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { holdsReplicas } from '@torc/cluster/topology/topology';
import { RingApi } from '@torc/control/ring-api';
import type { SimRing } from '@torc/testkit/sim-ring';
import { checkSurvival, checkSurvivalOf, type Shape, startRing, survivedFailuresOf } from './survived-failures.ts';

function inDcs(counts: Readonly<Record<string, number>>): NonNullable<Shape['replicas']> {
  const replicaCountByDc = Object.entries(counts).map(([dc, replicaCount]) => ({ dc, replicaCount }));
  return { replicaCount: Object.values(counts).reduce((sum, count) => sum + count), replicaCountByDc };
}

const SHAPES: readonly (readonly [name: string, failureCount: number, Shape])[] = [
  ['three nodes without unsharded databases', 3, { places: 'Ea1 Ea2 Ea3', unsharded: [] }],
  ['four nodes in three zones', 5, { places: 'Ea1 Eb1 Ec1 Ea2' }],
  ['nine nodes on three hosts', 3, { places: 'Ea1 Ea1 Ea1 Ea2 Ea2 Ea2 Ea3 Ea3 Ea3' }],
  ['a host with most nodes', 3, { places: 'Ea1 Ea1 Ea1 Ea2 Ea3', unsharded: [] }],
  ['three uneven data centres', 6, { places: 'Ea1 Ea2 Ea3 Na1 Wa1', replicas: inDcs({ E: 1, N: 1, W: 1 }) }],
  ['a large standby data centre', 6, { places: 'Ea1 Ea2 Ea3 Wa1 Wa2', replicas: inDcs({ E: 1, W: 2 }) }],
  ['five replicas', 5, { places: 'Ea1 Ea1 Ea2 Ea2 Na1 Na2 Wa1', replicas: inDcs({ E: 2, N: 2, W: 1 }) }],
];

for (const [name, failureCount, shape] of SHAPES) {
  test(`a ring of ${name} survives what it promises`, async (t) => {
    const failures = survivedFailuresOf(shape);
    assert.equal(failures.length, failureCount);
    for (const lost of failures) await t.test(`without ${lost.join(', ')}`, () => checkSurvival(shape, lost));
  });
}

for (const places of ['Ea1 Ea2 Ea3 Ea4', 'Ea1 Ea2 Ea3 Ea4 Ea5 Ea6']) {
  const count = places.split(' ').length;
  test(`a ring of ${count} survives one more failure after spares have replaced failed voters`, async () => {
    const ring = await startRing({ places }, { spareAfterMs: 5000 });
    const lost = ['n1', 'n2', 'n3'].slice(0, count / 2);
    for (const id of lost.slice(0, -1)) {
      const { actor } = ring.sim(id);
      assert.ok(ring.world.topology.voters.includes(actor));
      ring.sim(id).crash('process');
      await ring.world.until(() => !holdsReplicas(ring.world.topology, actor), { stepMs: 200 });
    }
    await ring.world.pass(3000);
    assert.equal(apiAt(ring, 'n4').growth.replicationStatus().survives.hosts, 1);
    await checkSurvivalOf(ring, lost);
  });
}

test('a ring survives the loss of a host after a data centre was fenced', async () => {
  const ring = await startRing({ places: 'Ea1 Ea2 Wa1 Wa2 Na1', replicas: inDcs({ E: 2, N: 1, W: 2 }) });
  for (const id of ['n1', 'n2']) ring.sim(id).crash('process');
  await ring.world.pass(3000);
  await takeOutOfService(ring, 'fence', 'E');
  ring.sim('n3').crash('process');
  await checkRingMajority(ring, 'n5');
});

test('a ring survives the loss of a zone after a data centre was evacuated', async () => {
  const ring = await startRing({ places: 'Ea1 Ea2 Eb1 Ec1 Wa1' });
  await takeOutOfService(ring, 'evacuate', 'W');
  assert.ok(apiAt(ring, 'n4').growth.replicationStatus().survives.anyRack);
  for (const id of ['n1', 'n2']) ring.sim(id).crash('process');
  await checkRingMajority(ring, 'n4');
});

function apiAt(ring: SimRing, id: string): RingApi {
  return new RingApi(ring.node(id), ring.sim(id).clock);
}

async function takeOutOfService(ring: SimRing, action: 'evacuate' | 'fence', dc: string): Promise<void> {
  const outcome = await ring.world.settle(apiAt(ring, 'n4').dcs.apply({ action, dc }));
  assert.ok(!('refused' in outcome), JSON.stringify(outcome));
  const members = ring.world.topology.members.filter((member) => member.dc === dc);
  await ring.world.until(() => !members.some(({ actor }) => holdsReplicas(ring.world.topology, actor)), {
    stepMs: 200,
  });
  await ring.world.pass(3000);
}

async function checkRingMajority(ring: SimRing, id: string): Promise<void> {
  await ring.world.pass(3000);
  const [quorum, setting] = await ring.pipeline(id)('SENTINEL ckquorum mymaster', 'CONFIG SET maxmemory 1gb');
  assert.match(String(quorum), /^OK/);
  assert.equal(setting, 'OK');
}

test('a zone with most of the members has no majority when it is cut off', async () => {
  const ring = await startRing({ places: 'Ea1 Ea2 Ea3 Eb1 Ec1' });
  ring.cutOff('n1', 'n2', 'n3');
  await ring.world.pass(3000);
  const [quorum, setting] = await ring.pipeline('n1')('SENTINEL ckquorum mymaster', 'CONFIG SET maxmemory 1gb');
  assert.match(String(quorum), /^-NOQUORUM 3 usable Sentinels, but they hold too few/);
  assert.match(String(setting), /nothing was changed/);
});

test('one side has a majority after restarts while a large zone is cut off', async () => {
  const ring = await startRing({ places: 'Ea1 Ea2 Ea3 Eb1 Ec1' });
  ring.cutOff('n1', 'n2', 'n3');
  for (const name of ['n4', 'n5']) {
    await ring.stopNode(name);
    await ring.startNode(name);
  }
  await ring.world.pass(5000);
  const quorumAt = async (name: string): Promise<string | undefined> =>
    String(await ring.pipeline(name)('SENTINEL ckquorum mymaster')).split(' ')[0];
  assert.deepEqual([await quorumAt('n1'), await quorumAt('n4')], ['-NOQUORUM', 'OK']);
});
