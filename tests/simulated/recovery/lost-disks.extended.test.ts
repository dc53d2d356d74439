/**
 * Tests that a node with an empty disk, or an outdated copy of its disk, does not vote until a leader has rebuilt it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type SimRing, valuesOf } from '@torc/testkit/sim-ring';
import type { DiskImage } from '@torc/sim/disk/disk';
import {
  assertStored,
  assertAllKeysRead,
  isCaughtUp,
  KEYS,
  replaceDisks,
  restart,
  start,
  startRing,
  underLoad,
  writeAll,
} from './ring.ts';

function numbersAt(cluster: SimRing, id: string): number[] {
  return cluster.node(id).ring.topology.classes.flatMap(({ placements }) => placements.map(({ number }) => number));
}

/** Makes a1 the only topology voter, so that a disk can be cleared while its data partitions have no majority. */
const ONE_VOTER = { voters: 1 };

/** Crashes a1, and writes the value `b` to a2 and a3 only. Returns a copy of a3's disk from before that write. */
async function writeWithoutA1(cluster: SimRing): Promise<DiskImage> {
  const copy = cluster.sim('a3').copyDisk();
  await restart(cluster, 'a3');
  cluster.sim('a1').crash('process');
  await writeAll(cluster, 'a2', 'b');
  return copy;
}

test("rebuilding a lost disk fails no request, and raises each partition's placement version only once", async () => {
  const cluster = await startRing('lost');
  const before = numbersAt(cluster, 'a1');
  cluster.sim('a3').loseDisk();
  await cluster.world.pass(500);
  await underLoad(cluster, ['a1', 'a2'], async () => {
    await start(cluster, 'a3');
    await cluster.world.until(() => cluster.node('a2').ring.isRebuildingAnywhere);
    await cluster.world.until(() => isCaughtUp(cluster));
  });
  assertStored(cluster, 'a3', 'a');
  assert.deepEqual(
    numbersAt(cluster, 'a1'),
    before.map((number) => number + 1),
  );
  assert.equal(cluster.node('a3').leaders.counts.catchUps.get('complete'), 4);
});

test('a node with an empty disk never reports an existing key as absent while it is rebuilt', async () => {
  const cluster = await startRing('absent');
  await replaceDisks(cluster, 'a3');
  for (let n = 0; !isCaughtUp(cluster); n += 1) {
    assert.deepEqual(valuesOf(await cluster.read('a3', KEYS[n % KEYS.length] as string, 'one')), ['a']);
    await cluster.world.pass(5);
  }
});

for (const how of ['lost', 'an old copy']) {
  test(`a node whose disk is ${how} does not vote for a replica that missed a write`, async () => {
    const cluster = await startRing(how, ONE_VOTER);
    const copy = await writeWithoutA1(cluster);
    cluster.sim('a2').crash('process');
    if (how === 'lost') cluster.sim('a3').loseDisk();
    else cluster.sim('a3').restoreDisk(copy);
    await start(cluster, 'a1', 'a3');
    await cluster.world.until(() => cluster.node('a3').recoveryStatus.isCleared);
    assert.equal((await cluster.read('a1', 'key-0', 'strict')).outcome, 'rejected');
    await start(cluster, 'a2');
    await cluster.world.until(() => isCaughtUp(cluster));
    for (const id of ['a1', 'a2', 'a3']) assertStored(cluster, id, 'b');
  });
}

test('a node that starts isolated on an old disk image is found to be stale before it can vote', async () => {
  const cluster = await startRing('late', ONE_VOTER);
  const copy = await writeWithoutA1(cluster);
  cluster.sim('a2').crash('process');
  cluster.sim('a3').restoreDisk(copy);
  const cut = cluster.cutOff('a3');
  await start(cluster, 'a1', 'a3');
  await cluster.world.until(() => cluster.node('a3').leaders.hasCompleteReplica(0));
  cut.heal();
  await cluster.world.until(() => cluster.node('a3').recoveryStatus.isCleared);
  assert.equal(cluster.node('a3').leaders.hasCompleteReplica(0), false);
  assert.equal((await cluster.read('a1', 'key-0', 'strict')).outcome, 'rejected');
  await start(cluster, 'a2');
  await cluster.world.until(() => isCaughtUp(cluster));
  await assertAllKeysRead(cluster, 'a3', 'b');
});

test('a node on an old disk image never counts as up to date after crashing at any step of its recovery', async () => {
  const cluster = await startRing('half-way', { ...ONE_VOTER, partitionBits: 0 });
  const copy = await writeWithoutA1(cluster);
  cluster.sim('a2').crash('process');
  await start(cluster, 'a1');
  const node = cluster.sim('a3');
  let step = 0;
  for (let hasCrashed = true; hasCrashed; step += 1) {
    node.restoreDisk(copy);
    await start(cluster, 'a3');
    node.disk.armCrash({ operation: node.disk.operations + 1 + step, moment: 'during' });
    await cluster.world.until(() => node.member?.recoveryStatus.isCleared !== false);
    hasCrashed = node.member === undefined;
    node.crash('random');
    await start(cluster, 'a3');
    await cluster.world.until(() => node.member?.leaders.overview.leaderless === 1);
    assert.equal(node.member?.leaders.hasCompleteReplica(0), false, `step ${step}`);
  }
  assert.ok(step > 5);
});

test('deleted keys stay deleted when a node restarts on a disk image from before the delete', async () => {
  const cluster = await startRing('deleted');
  const copy = cluster.sim('a3').copyDisk();
  await restart(cluster, 'a3');
  await writeAll(cluster, 'a1', undefined);
  cluster.sim('a3').restoreDisk(copy);
  await start(cluster, 'a3');
  await cluster.world.until(() => isCaughtUp(cluster));
  for (const key of KEYS) assert.deepEqual(cluster.storedValues('a3', key), []);
});

test('a restart without data loss does not change the topology', async () => {
  const cluster = await startRing('nothing');
  const { epoch } = cluster.node('a1').ring;
  for (const how of ['process', 'random', 'dropped'] as const) {
    cluster.sim('a3').crash(how);
    await start(cluster, 'a3');
    await cluster.world.until(() => isCaughtUp(cluster));
  }
  assert.equal(cluster.node('a1').ring.epoch, epoch);
});

test('replacing every disk in turn loses no data, and the rebuilt nodes can lead', async () => {
  const cluster = await startRing('replaced');
  for (const id of ['a3', 'a2', 'a3', 'a1']) {
    await restart(cluster, id);
    await replaceDisks(cluster, id);
    await cluster.world.until(() => isCaughtUp(cluster));
    assertStored(cluster, id, 'a');
  }
  cluster.sim('a2').crash('process');
  await assertAllKeysRead(cluster, 'a1', 'a');
});

test('a node that lost its disk does not keep creating files while it waits for a majority of voters', async (t) => {
  const cluster = await startRing('no majority', { partitionBits: 0 });
  cluster.sim('a1').crash('process');
  await replaceDisks(cluster, 'a3');
  const created = t.mock.method(cluster.sim('a3').disk, 'create');
  await cluster.world.pass(30_000);
  assert.equal(cluster.node('a3').recoveryStatus.state, 'suspect');
  assert.ok(created.mock.callCount() <= 6, `${created.mock.callCount()} files`);
  await start(cluster, 'a1');
  await cluster.world.until(() => isCaughtUp(cluster));
  await restart(cluster, 'a3');
  assert.equal(cluster.node('a3').recoveryStatus.suspicionCount, 0);
});

for (const [beforeHours, afterHours] of [
  [2, 0],
  [0, -2],
] as const) {
  test(`a write after a disk loss wins over the node's older one, if its clock offset goes from ${beforeHours} h to ${afterHours} h`, async () => {
    const cluster = await startRing('stamps');
    cluster.sim('a3').clock.jumpWall(beforeHours * 3_600_000);
    await writeAll(cluster, 'a3', 'old');
    cluster.sim('a3').clock.jumpWall((afterHours - beforeHours) * 3_600_000);
    await replaceDisks(cluster, 'a3');
    await writeAll(cluster, 'a3', 'new');
    await cluster.world.until(() => isCaughtUp(cluster));
    assertStored(cluster, 'a3', 'new');
  });
}

test('a node with a lost disk is not rebuilt without a majority of the voters', async () => {
  const cluster = await startRing('minority', { nodes: 5 });
  const { epoch } = cluster.node('a1').ring;
  const cut = cluster.cutOff('a1', 'a2');
  await replaceDisks(cluster, 'a2');
  await cluster.world.pass(5000);
  assert.deepEqual([cluster.node('a1').ring.epoch, cluster.node('a2').recoveryStatus.state], [epoch, 'suspect']);
  cut.heal();
  await cluster.world.until(() => isCaughtUp(cluster));
  assertStored(cluster, 'a2', 'a');
});
