/** Tests full disks and exhausted memory, on leaders and on followers. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { type SimRing, valuesOf } from '@torc/testkit/sim-ring';
import { assertStored, assertAllKeysRead, isCaughtUp, leaderCounts, startRing, underLoad, writeAll } from './ring.ts';

const MIB = 1024 * 1024;

/**
 * Makes a node report a full disk, and returns a function that undoes this. A mock is used because a simulated disk's
 * reserve space is too small to last through the test.
 */
function fill(t: TestContext, cluster: SimRing, id: string): () => void {
  const { mock } = t.mock.getter(cluster.node(id).node.engine, 'isFull', () => true);
  return () => mock.restore();
}

test('a leader with a full disk transfers leadership, and regains it only when it has free space', async (t) => {
  const cluster = await startRing('full leader');
  const makeRoom = fill(t, cluster, 'a1');
  await cluster.world.until(() => leaderCounts(cluster)[0] === 0, { withinMs: 100 });
  await writeAll(cluster, 'a1', 'b');
  await cluster.world.pass(12_000);
  assert.equal(leaderCounts(cluster)[0], 0);
  makeRoom();
  await cluster.world.until(() => leaderCounts(cluster)[0] !== 0);
});

for (const full of [
  ['a2', 'a3'],
  ['a1', 'a2', 'a3'],
]) {
  test(`with ${full.length} of 3 disks full, writes fail with DISKFULL, but reads and deletes work`, async (t) => {
    const cluster = await startRing('full majority');
    const makeRoom = full.map((id) => fill(t, cluster, id));
    await cluster.world.pass(200);
    for (let n = 0; n < 12; n += 1) {
      assert.equal((await cluster.write(`a${1 + (n % 3)}`, `key-${n}`, 'b', 'quorum')).code, 'DISKFULL');
    }
    await assertAllKeysRead(cluster, 'a1', 'a');
    await writeAll(cluster, 'a1', undefined, ['key-0']);
    for (const one of makeRoom.slice(1)) one();
    await cluster.world.pass(200);
    await writeAll(cluster, 'a1', 'c');
  });
}

for (const [at, role] of ['leader', 'follower'].entries()) {
  test(`a ${role} whose disk rejects every write does not block clients, and catches up later`, async () => {
    const cluster = await startRing('no byte', { partitionBits: 0 });
    const [full = '', other = ''] = cluster.replicas('key-0').slice(at);
    cluster.sim(full).disk.capacityBytes = 0;
    for (const value of ['b', 'c', 'd', 'e']) {
      for (let n = 0; n < 40; n += 1) await cluster.write(other, `key-${n}`, value, 'strict');
    }
    assert.ok(cluster.node(full).node.engine.isFull);
    await underLoad(cluster, [other], () => cluster.world.pass(500));
    await writeAll(cluster, other, 'f');
    assert.deepEqual(valuesOf(await cluster.read(full, 'key-0', 'strict')), ['f']);
    cluster.sim(full).disk.capacityBytes = Number.POSITIVE_INFINITY;
    await cluster.world.until(() => !cluster.node(full).node.engine.isFull && isCaughtUp(cluster));
    assertStored(cluster, full, 'f');
  });
}

test('a leader whose memory is full refuses writes, and no follower gets them', async (t) => {
  const cluster = await startRing('memory', { partitionBits: 0 });
  const [leader = '', follower = ''] = cluster.replicas('key-0');
  const { mock } = t.mock.getter(cluster.node(leader).node.engine.parts.memtables, 'usedBytes', () => MIB);
  assert.equal((await cluster.write(follower, 'key-0', 'b', 'quorum')).code, 'OOM');
  await assertAllKeysRead(cluster, follower, 'a');
  assertStored(cluster, follower, 'a');
  mock.restore();
  await writeAll(cluster, follower, 'b');
});

test('a follower whose memory is full takes no more appends, and catches up later', async (t) => {
  const cluster = await startRing('overrun', { partitionBits: 0 });
  const [leader = '', follower = ''] = cluster.replicas('key-0');
  const { mock } = t.mock.getter(cluster.node(follower).node.engine.parts.memtables, 'usedBytes', () => 9 * MIB);
  await writeAll(cluster, leader, 'b');
  assertStored(cluster, follower, 'a');
  mock.restore();
  await cluster.world.until(() => isCaughtUp(cluster));
  assertStored(cluster, follower, 'b');
});
