/** Tests full disks and exhausted memory, on leaders and on followers. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { type Story, valuesOf } from '../cluster/story.ts';
import { assertHeld, assertRead, isCaughtUp, leadsOf, startRing, underLoad, writeAll } from './ring.ts';

const MIB = 1024 * 1024;

/**
 * Makes a node report a full disk, and returns a function that undoes this. A mock is used because a simulated disk's
 * reserve space is too small to last through the test.
 */
function fill(t: TestContext, story: Story, id: string): () => void {
  const { mock } = t.mock.getter(story.node(id).node.engine, 'isFull', () => true);
  return () => mock.restore();
}

test('a leader with a full disk transfers leadership, and regains it only when it has free space', async (t) => {
  const story = await startRing('full leader');
  const makeRoom = fill(t, story, 'a1');
  await story.until(() => leadsOf(story)[0] === 0, 100);
  await writeAll(story, 'a1', 'b');
  await story.world.pass(12_000);
  assert.equal(leadsOf(story)[0], 0);
  makeRoom();
  await story.until(() => leadsOf(story)[0] !== 0);
});

for (const full of [
  ['a2', 'a3'],
  ['a1', 'a2', 'a3'],
]) {
  test(`with ${full.length} of 3 disks full, writes fail with DISKFULL, but reads and deletes work`, async (t) => {
    const story = await startRing('full majority');
    const makeRoom = full.map((id) => fill(t, story, id));
    await story.world.pass(200);
    for (let n = 0; n < 12; n += 1) {
      assert.equal((await story.write(`a${1 + (n % 3)}`, `key-${n}`, 'b', 'quorum')).code, 'DISKFULL');
    }
    await assertRead(story, 'a1', 'a');
    await writeAll(story, 'a1', undefined, ['key-0']);
    for (const one of makeRoom.slice(1)) one();
    await story.world.pass(200);
    await writeAll(story, 'a1', 'c');
  });
}

for (const [at, role] of ['leader', 'follower'].entries()) {
  test(`a ${role} whose disk rejects every write does not block clients, and catches up later`, async () => {
    const story = await startRing('no byte', { partitionBits: 0 });
    const [full = '', other = ''] = story.replicas('key-0').slice(at);
    story.sim(full).disk.capacityBytes = 0;
    for (const value of ['b', 'c', 'd', 'e']) {
      for (let n = 0; n < 40; n += 1) await story.write(other, `key-${n}`, value, 'strict');
    }
    assert.ok(story.node(full).node.engine.isFull);
    await underLoad(story, [other], () => story.world.pass(500));
    await writeAll(story, other, 'f');
    assert.deepEqual(valuesOf(await story.read(full, 'key-0', 'strict')), ['f']);
    story.sim(full).disk.capacityBytes = Number.POSITIVE_INFINITY;
    await story.until(() => !story.node(full).node.engine.isFull && isCaughtUp(story));
    assertHeld(story, full, 'f');
  });
}

test('a leader whose memory is full refuses writes, and no follower gets them', async (t) => {
  const story = await startRing('memory', { partitionBits: 0 });
  const [leader = '', follower = ''] = story.replicas('key-0');
  const { mock } = t.mock.getter(story.node(leader).node.engine.parts.memtables, 'usedBytes', () => MIB);
  assert.equal((await story.write(follower, 'key-0', 'b', 'quorum')).code, 'OOM');
  await assertRead(story, follower, 'a');
  assertHeld(story, follower, 'a');
  mock.restore();
  await writeAll(story, follower, 'b');
});

test('a follower whose memory is full takes no more appends, and catches up later', async (t) => {
  const story = await startRing('overrun', { partitionBits: 0 });
  const [leader = '', follower = ''] = story.replicas('key-0');
  const { mock } = t.mock.getter(story.node(follower).node.engine.parts.memtables, 'usedBytes', () => 9 * MIB);
  await writeAll(story, leader, 'b');
  assertHeld(story, follower, 'a');
  mock.restore();
  await story.until(() => isCaughtUp(story));
  assertHeld(story, follower, 'b');
});
