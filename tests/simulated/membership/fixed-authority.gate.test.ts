/**
 * Tests clusters in which one node, the authority (a1), decides topology changes alone until it hands over to the
 * voters.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { usesTopologyVoting } from '@torc/cluster/topology/topology';
import { TopologyEditor } from '@torc/ring/membership/topology-editor';
import type { SimRing } from '@torc/testkit/sim-ring';
import {
  assertStored,
  assertAllKeysRead,
  isCaughtUp,
  replaceDisks,
  restart,
  start,
  startRing,
} from '../recovery/ring.ts';

const FIVE = ['a1', 'a2', 'a3', 'a4', 'a5'];

/** Starts a cluster in which a1 keeps sole control of the topology until `allowHandOver` is called. */
async function ringWithAuthority(
  t: TestContext,
  seed: string,
  nodes = 3,
): Promise<{ cluster: SimRing; allowHandOver: () => void }> {
  const { mock } = t.mock.method(TopologyEditor.prototype, 'round', () => {});
  const cluster = await startRing(seed, { formats: 'oldest', nodes, replicaCount: nodes });
  return { cluster, allowHandOver: () => mock.restore() };
}

function agreeing({ world }: SimRing): string[] {
  return world.members
    .filter(({ member }) => member !== undefined && usesTopologyVoting(member.ring.topology))
    .map(({ id }) => id);
}

function numbersAt(cluster: SimRing, id: string): number[] {
  return cluster.node(id).ring.topology.classes.flatMap(({ placements }) => placements.map(({ number }) => number));
}

test('a ring with a fixed topology coordinator rebuilds lost disks, and can upgrade to majority voting', async (t) => {
  const { cluster, allowHandOver } = await ringWithAuthority(t, 'upgrade');
  for (const id of ['a2', 'a1']) {
    await restart(cluster, id);
    await cluster.world.until(() => isCaughtUp(cluster));
    await replaceDisks(cluster, id);
    await cluster.world.until(() => isCaughtUp(cluster));
    assertStored(cluster, id, 'a');
  }
  await cluster.world.pass(3000);
  assert.deepEqual(agreeing(cluster), []);
  const numbers = numbersAt(cluster, 'a1');
  allowHandOver();
  await cluster.world.until(() => agreeing(cluster).length === 3);
  assert.deepEqual(numbersAt(cluster, 'a3'), numbers, 'no partition needs an election for it');
  assert.deepEqual(
    cluster.node('a3').ring.topology.history?.map(({ by, text }) => [by, text]),
    [['a1', 'the voters take over']],
  );
  await replaceDisks(cluster, 'a1');
  await cluster.world.until(() => isCaughtUp(cluster));
  await assertAllKeysRead(cluster, 'a1', 'a');
});

test('the topology does not change while the one node that is authorised to change it is down', async (t) => {
  const { cluster, allowHandOver } = await ringWithAuthority(t, 'authority down', 5);
  const { epoch } = cluster.node('a2').ring;
  cluster.sim('a1').crash('process');
  allowHandOver();
  await replaceDisks(cluster, 'a5');
  await cluster.world.pass(5000);
  assert.deepEqual([cluster.node('a2').ring.epoch, cluster.node('a5').recoveryStatus.state], [epoch, 'suspect']);
  await start(cluster, 'a1');
  await cluster.world.until(() => isCaughtUp(cluster) && agreeing(cluster).length === 5);
  assertStored(cluster, 'a5', 'a');
});

test('an operator can recover a ring whose only topology-deciding node is permanently down', async (t) => {
  const { cluster, allowHandOver } = await ringWithAuthority(t, 'authority gone');
  cluster.sim('a1').crash('process');
  allowHandOver();
  await cluster.world.until(() => ['a2', 'a3'].every((id) => cluster.node(id).recoveryStatus.state === 'sound'));
  assert.equal(await cluster.world.settle(cluster.node('a2').changes.recover([1])), true);
  await cluster.world.until(() => agreeing(cluster).length === 2);
  assert.deepEqual(cluster.node('a3').ring.topology.voters, [2]);
  await assertAllKeysRead(cluster, 'a3', 'a');
});

test('after a disk loss, an ex-coordinator of the topology waits for the one member that saw it replaced', async (t) => {
  const { cluster, allowHandOver } = await ringWithAuthority(t, 'half handed over', 5);
  const { epoch } = cluster.node('a1').ring;
  let cut: { heal(): void } | undefined;
  cluster.node('a1').ring.onChange(() => void (cut ??= cluster.cutOff('a1', 'a2')));
  allowHandOver();
  await cluster.world.until(() => agreeing(cluster).length === 2);
  for (const id of FIVE) cluster.sim(id).crash('process');
  cut?.heal();
  await start(cluster, 'a3', 'a4', 'a5');
  await replaceDisks(cluster, 'a1');
  await cluster.world.pass(5000);
  assert.deepEqual([cluster.node('a1').ring.epoch, cluster.node('a1').recoveryStatus.state], [epoch, 'suspect']);
  await start(cluster, 'a2');
  await cluster.world.until(() => isCaughtUp(cluster));
  assert.deepEqual(agreeing(cluster), FIVE);
});

test('after a disk loss, the node that decides the topology reuses no placement version that it had issued', async (t) => {
  const { cluster } = await ringWithAuthority(t, 'twice');
  const { epoch } = cluster.node('a1').ring;
  let cut: { heal(): void } | undefined;
  cluster.node('a1').ring.onChange(() => void (cut ??= cluster.cutOff('a1')));
  await replaceDisks(cluster, 'a2');
  await cluster.world.until(() => cluster.node('a1').ring.epoch > epoch);
  const given = numbersAt(cluster, 'a1');
  for (const id of ['a1', 'a2', 'a3']) cluster.sim(id).crash('process');
  cut?.heal();
  await start(cluster, 'a2', 'a3');
  await replaceDisks(cluster, 'a1');
  await cluster.world.until(() => cluster.node('a1').recoveryStatus.isCleared);
  assert.ok(numbersAt(cluster, 'a1').every((number, at) => number > (given[at] as number)));
});
