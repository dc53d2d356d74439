/** Tests that founders on empty disks do not serve as if they were the ring, or else that their writes are saved. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RingMember } from '@torc/control/member';
import { ringStatus } from '@torc/control/status/ring-status';
import type { JoiningNode } from '@torc/ring/membership/change-results';
import { ProvisionalCheckpoint } from '@torc/ring/membership/provisional-checkpoint';
import { TopologyEpochChecker } from '@torc/sim/checkers/topology-epochs';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { runEmptyDiskScenario, runLostFounderScenario } from '@torc/sim/workloads/empty-disks';
import { nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { assertAllKeysRead, isCaughtUp, KEYS, replaceDisks, start, startRing, writeAll } from './ring.ts';

for (const [founders, wiped] of [
  [2, 1],
  [3, 1],
  [4, 2],
  [5, 2],
  [7, 3],
] as const) {
  test(`${wiped} of ${founders} founders on empty disks grant no lock`, async () => {
    assert.deepEqual(await runEmptyDiskScenario(1, [], { founders, wiped }), []);
  });
}

for (const [founders, wiped] of [
  [3, 2],
  [5, 3],
] as const) {
  test(`${wiped} of ${founders} founders on empty disks save and report their writes when the ring returns`, async () => {
    assert.deepEqual(await runEmptyDiskScenario(1, [], { founders, wiped }), []);
  });
}

test('a ring stops a new store at the address of its first member, but no older store', async () => {
  assert.deepEqual(await runLostFounderScenario(1, []), []);
  assert.notDeepEqual(await runLostFounderScenario(1, ['grown-node-serves-alone']), []);
});

test('a new ring serves once most of its founders have started', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, members: nodesInDc('a', 5), absent: ['a3', 'a4', 'a5'] });
  await cluster.world.pass(3000);
  assert.equal(cluster.node('a1').recoveryStatus.state, 'new');
  await start(cluster, 'a5');
  await cluster.world.until(() => ['a1', 'a2', 'a5'].every((id) => cluster.node(id).recoveryStatus.state === 'sound'));
  assert.equal((await cluster.write('a1', 'k', 'v', 'one')).outcome, 'applied');
});

test('two empty disks of five acknowledge nothing at any level, even after restarts in isolation', async () => {
  const cluster = await startRing('isolated', { nodes: 5, replicaCount: 5 });
  const cut = cluster.cutOff('a4', 'a5');
  await replaceDisks(cluster, 'a4', 'a5');
  for (const id of ['a4', 'a5', 'a4']) {
    await cluster.world.pass(2000);
    assert.notEqual((await cluster.write(id, 'key-0', 'b', 'one')).outcome, 'applied');
    assert.notEqual((await cluster.read(id, 'key-0', 'one')).outcome, 'applied');
    cluster.sim(id).crash('process');
    await start(cluster, id);
  }
  cut.heal();
  await cluster.world.until(() => isCaughtUp(cluster));
  await assertAllKeysRead(cluster, 'a4', 'a');
  assert.equal(ringStatus(cluster.node('a4')).falseRings, undefined);
});

/** The founders a1 and a2 create the ring again and write a key, while a3 is down. */
async function startFalseRing(seed: string): Promise<SimRing> {
  const cluster = await startRing(seed);
  cluster.sim('a3').crash('process');
  await replaceDisks(cluster, 'a1', 'a2');
  await cluster.world.pass(4000);
  assert.equal((await cluster.write('a1', 'key-0', 'false', 'strict')).outcome, 'applied');
  return cluster;
}

test('a false ring is saved although it restarts before the real one returns, whose data stay intact', async () => {
  const cluster = await startFalseRing('restarted');
  assert.deepEqual(await cluster.pipeline('a1')('FLUSHDB', 'SET key-0 false'), ['OK', 'OK']);
  for (const id of ['a1', 'a2']) cluster.sim(id).crash('process');
  await start(cluster, 'a1', 'a2', 'a3');
  await cluster.world.until(() => ['a1', 'a2'].every((id) => cluster.node(id).recoveryStatus.isCleared));
  await cluster.world.pass(3000);
  for (const id of ['a1', 'a2']) assert.equal(ringStatus(cluster.node(id)).falseRings?.length, 1);
  for (const key of ['key-0', 'key-1']) assert.deepEqual(valuesOf(await cluster.read('a3', key, 'one')), ['a']);
});

test('a false ring is saved although it crashes between the first contact and the checkpoint', async (t) => {
  const cluster = await startFalseRing('crashed');
  const founders = ['a1', 'a2'];
  for (const id of founders) t.mock.method(cluster.node(id).node.engine, 'checkpoint', () => new Promise(() => {}));
  await start(cluster, 'a3');
  await cluster.world.pass(2000);
  for (const id of founders) cluster.sim(id).crash('process');
  await start(cluster, ...founders);
  await cluster.world.until(() => founders.every((id) => cluster.node(id).recoveryStatus.isCleared));
  for (const id of founders) assert.equal(ringStatus(cluster.node(id)).falseRings?.length, 1);
});

test('a false ring that has changed its topology stops, and the real ring does not adopt the change', async () => {
  const cluster = await startFalseRing('changed');
  const { changes } = cluster.node('a1');
  const deadlineMs = cluster.sim('a1').clock.monotonicMs() + 5000;
  assert.ok(await cluster.world.settle(changes.propose((now) => ({ ...now, epoch: now.epoch + 9 }), deadlineMs)));
  await start(cluster, 'a3');
  await cluster.world.until(() => ['a1', 'a2'].every((id) => cluster.sim(id).member === undefined));
  assert.ok(cluster.node('a3').ring.epoch < cluster.world.topology.epoch);
});

/** A ring of the founders a1 to a3, to which a4 and a5 were added. */
async function startGrownRing(): Promise<SimRing> {
  const members = nodesInDc('a', 5).map((one) => ({ ...one, rack: 'r' }));
  const cluster = await startRing('grown', { partitionBits: 3, members: members.slice(0, 3), spareAfterMs: Infinity });
  const { world } = cluster;
  const [node, other] = members.slice(3).map((one): JoiningNode => ({ ...one, address: `${one.id}:6379` })) as [
    JoiningNode,
    JoiningNode,
  ];
  const request = { kind: 'add', node, others: [other] } as const;
  await world.settle(callMembershipApi(cluster.sim('a1'), (api) => api.apply(request)));
  await world.until(
    () => world.members.length === 5 && world.topology.members.every(({ state }) => state === 'active'),
  );
  await world.until(() => isCaughtUp(cluster));
  return cluster;
}

test('a false ring of all founders keeps the replicas that it drops before a later member objects', async (t) => {
  const cluster = await startGrownRing();
  const { world } = cluster;
  const hasAll = ({ ring }: RingMember): boolean =>
    ring.topology.classes[0]?.placements.every(({ replicas }) => replicas.some((one) => one.actor === ring.actor)) ===
    true;
  await world.until(() => !['a1', 'a2', 'a3'].some((id) => hasAll(cluster.node(id))) && isCaughtUp(cluster));
  // A complete false ring may change its topology, and so repeat an epoch.
  t.mock.method(TopologyEpochChecker.prototype, 'used', () => {});
  const founders = ['a1', 'a2', 'a3'];
  const cut = cluster.cutOff(...founders);
  await replaceDisks(cluster, ...founders);
  await world.pass(4000);
  await writeAll(cluster, 'a1', 'false');
  await world.pass(100);
  // The real topology arrives, but its sender is gone before it can object.
  const { actor, bytes } = cluster.node('a4').ring;
  await world.settle(cluster.node('a1').falseRing.receiveTopology(actor, bytes));
  await world.pass(5000);
  for (const id of founders) assert.equal(ringStatus(cluster.node(id)).falseRings, undefined);
  cluster.sim('a1').crash('process');
  await start(cluster, 'a1');
  await world.pass(5000);
  assert.ok(KEYS.some((key) => cluster.storedValues('a1', key).length === 0));
  cut.heal();
  // One checkpoint precedes the adoption, and one follows the objection.
  await world.until(() => founders.every((id) => ringStatus(cluster.node(id)).falseRings?.length === 2));
});

test('a provisional checkpoint is deleted when a later member accepts the disk', async () => {
  const cluster = await startGrownRing();
  const { node } = cluster.node('a1');
  const { disk } = cluster.sim('a1');
  const firstActor = cluster.node('a4').ring.actor;
  await cluster.world.settle(new ProvisionalCheckpoint(node, disk).save('false-ring-1', firstActor));
  const cut = cluster.cutOff('a4', 'a5');
  cluster.sim('a1').crash('process');
  await start(cluster, 'a1');
  await cluster.world.pass(2000);
  const files = (): number => cluster.sim('a1').disk.list('checkpoints/false-ring-1').length;
  assert.ok(files() > 0);
  cut.heal();
  await cluster.world.until(() => files() === 0);
  assert.equal(ringStatus(cluster.node('a1')).falseRings, undefined);
});
