/**
 * Tests clusters whose voters (the members that decide topology changes) are down, lose their disks, or never return.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS } from '@torc/cluster/agreement/proposer';
import { changeMember } from '@torc/cluster/topology/edits';
import type { SimRing } from '@torc/testkit/sim-ring';
import { assertStored, assertAllKeysRead, isCaughtUp, replaceDisks, start, startRing } from '../recovery/ring.ts';

function reweigh(cluster: SimRing, at: string, weight: number): Promise<boolean> {
  const deadlineMs = cluster.sim(at).clock.monotonicMs() + 5000;
  return cluster.world.settle(cluster.node(at).changes.propose((now) => changeMember(now, 1, { weight }), deadlineMs));
}

function lastChange(cluster: SimRing, at: string): string {
  const { by, text } = cluster.node(at).ring.topology.history?.at(-1) ?? {};
  return `${by}: ${text}`;
}

function isRebuilt(cluster: SimRing, id: string): boolean {
  const { recoveryStatus, ring } = cluster.node(id);
  return recoveryStatus.isCleared && !ring.isRebuildingAnywhere;
}

for (const nodes of [4, 5]) {
  test(`a lost disk is rebuilt while the first voter is down, in a ring of ${nodes} members`, async () => {
    const cluster = await startRing('former authority', { nodes, replicaCount: nodes === 4 ? 4 : 5 });
    const lost = `a${nodes}`;
    cluster.sim('a1').crash('process');
    await replaceDisks(cluster, lost);
    await cluster.world.until(() => cluster.node(lost).recoveryStatus.isCleared);
    assert.equal(lastChange(cluster, lost), `a2: ${lost} rebuilds 4 replicas; 4 new placement numbers`);
    assert.deepEqual(
      ['a2', 'a3'].map((id) => cluster.node(id).changes.isLeading),
      [true, false],
    );
    // With four replicas, the two remaining ones are not a majority, so a1 has to be started.
    if (nodes === 4) await start(cluster, 'a1');
    await cluster.world.until(() => isRebuilt(cluster, lost));
    assertStored(cluster, lost, 'a');
  });
}

test('no cluster state file is written while a ring is idle, or for a topology change that changes nothing', async (t) => {
  const cluster = await startRing('idle');
  const created = cluster.world.members.map(({ disk }) => t.mock.method(disk, 'create'));
  await cluster.world.pass(10_000);
  assert.equal(await cluster.world.settle(cluster.node('a2').changes.propose(() => undefined, Infinity)), true);
  const paths = created.flatMap(({ mock }) => mock.calls.map((call) => call.arguments[0]));
  assert.deepEqual(
    paths.filter((path) => path.startsWith('cluster/')),
    [],
  );
});

test('a voter that lost its disk cannot form a majority with a voter that missed a change', async () => {
  const cluster = await startRing('missed');
  cluster.sim('a1').crash('process');
  assert.equal(await reweigh(cluster, 'a2', 7), true);
  cluster.sim('a2').crash('process');
  await replaceDisks(cluster, 'a3');
  await start(cluster, 'a1');
  await cluster.world.pass(5000);
  assert.equal(await reweigh(cluster, 'a1', 8), false);
  assert.equal(cluster.node('a3').recoveryStatus.state, 'suspect');
  await start(cluster, 'a2');
  await cluster.world.until(() => isCaughtUp(cluster));
  assert.equal(cluster.node('a3').ring.member(1)?.weight, 7);
});

test('a topology change that a majority accepted survives a crash of its proposer and of all voters', async (t) => {
  const cluster = await startRing('open');
  const { ring } = cluster.node('a1');
  t.mock.method(ring, 'adopt', ({ epoch }: { epoch: number }) => Promise.resolve(epoch <= ring.epoch));
  assert.equal(await reweigh(cluster, 'a1', 7), false);
  await cluster.world.pass(100);
  assert.equal(cluster.node('a2').ring.epoch, ring.epoch, 'nobody uses it');
  for (const member of cluster.world.members) member.crash('dropped');
  await start(cluster, 'a2', 'a3');
  await cluster.world.until(
    () => cluster.node('a2').changes.isLeading && cluster.node('a3').recoveryStatus.state === 'sound',
  );
  assert.equal(await reweigh(cluster, 'a2', 8), true);
  const texts = cluster.node('a2').ring.topology.history?.map(({ by, text }) => `${by}: ${text}`);
  assert.deepEqual(texts, ['a1: a1 has weight 7', 'a2: a1 has weight 8']);
});

test('a sole topology voter that lost its disk jumps to a much higher epoch, so that none is reused', async () => {
  const cluster = await startRing('only voter', { nodes: 2, replicaCount: 2 });
  const { epoch } = cluster.node('a1').ring;
  cluster.sim('a2').crash('process');
  for (const weight of [7, 8, 9]) assert.equal(await reweigh(cluster, 'a1', weight), true);
  await replaceDisks(cluster, 'a1');
  await start(cluster, 'a2');
  await cluster.world.until(() => isCaughtUp(cluster));
  assert.ok(cluster.node('a2').ring.epoch > epoch + EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS);
  assert.match(cluster.node('a2').ring.topology.history?.[0]?.text ?? '', /^most voters lost their disks; a1 rebuilds/);
  await assertAllKeysRead(cluster, 'a1', 'a');
});

test('after most voters lose their disks, topology changes wait until every member is up', async () => {
  const cluster = await startRing('most lost', { nodes: 4, replicaCount: 4 });
  assert.equal(await reweigh(cluster, 'a1', 7), true);
  cluster.sim('a4').crash('process');
  await replaceDisks(cluster, 'a1', 'a2');
  await cluster.world.pass(5000);
  assert.equal(cluster.node('a1').recoveryStatus.state, 'suspect');
  await start(cluster, 'a4');
  await cluster.world.until(() => ['a1', 'a2'].every((id) => cluster.node(id).recoveryStatus.isCleared));
  assert.equal(cluster.node('a1').ring.member(1)?.weight, 7);
});

test('an operator can force a new set of topology voters only while a majority of the old set is down', async () => {
  const cluster = await startRing('gone', { nodes: 6 });
  const { world } = cluster;
  const { changes } = cluster.node('a6');
  for (const id of ['a1', 'a2']) cluster.sim(id).crash('process');
  assert.equal((await world.settle(changes.plan()))?.verdict, 'needless');
  assert.equal(await world.settle(changes.recover([1, 2])), false);
  cluster.sim('a3').crash('process');
  assert.equal(await reweigh(cluster, 'a4', 7), false);
  const { verdict, silent, voters } = (await world.settle(changes.plan())) ?? {};
  assert.deepEqual([verdict, silent, voters], ['possible', [1, 2, 3], [4, 5, 6]]);
  assert.equal(await world.settle(changes.recover([1, 2])), false, 'the operator agreed to another loss');
  assert.equal(await world.settle(changes.recover([1, 2, 3])), true);
  assert.match(lastChange(cluster, 'a6'), /^a6: an operator replaced lost voters; voters: a4, a5, a6/);
  await cluster.world.until(
    () => cluster.node('a4').changes.isLeading && cluster.node('a4').ring.epoch > EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS,
  );
  assert.equal(await reweigh(cluster, 'a4', 8), true);
  await start(cluster, 'a1', 'a2', 'a3');
  await cluster.world.until(() => isCaughtUp(cluster) && cluster.node('a1').ring.member(1)?.weight === 8);
  await assertAllKeysRead(cluster, 'a1', 'a');
});
