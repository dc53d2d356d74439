/**
 * Tests background expiry in a cluster. Leaders delete expired values on every replica, and one node's clock alone
 * cannot make a value expire.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool } from '@torc/base/buffer-pool';
import { TIME } from '@torc/base/ports/transport';
import { BatchReader } from '@torc/server/backup/batch-reader';
import { LATEST, nodesOf, SIBLINGS, Story, type StoryShape, valuesOf } from './story.ts';

const HOUR_MS = 3_600_000;
const NODES = ['a1', 'a2', 'a3'];
const KEYS = Array.from({ length: 60 }, (_, n) => `k${n}`);

/** Starts three nodes and flushes all keys to SSTables. The keys expire `ttlMs` after their writes began. */
async function filled(ttlMs: number, shape: Partial<StoryShape> = {}): Promise<Story> {
  const story = await Story.start({ seed: 'sweep', members: nodesOf('a', 3), copies: 3, partitionBits: 3, ...shape });
  await story.until(() => KEYS.every((key) => story.leader(key) !== undefined));
  const expiresAtMs = story.node('a1').node.wallMs() + ttlMs;
  const writes = KEYS.map((key) => story.writing('a1', key, 'v', 'all', { expiresAtMs }));
  for (const { outcome } of await story.world.settle(Promise.all(writes))) assert.equal(outcome, 'applied');
  for (const id of NODES) await story.world.settle(story.node(id).node.flush());
  assert.deepEqual(counts(story), [60, 60, 60]);
  return story;
}

function counts(story: Story, ids = NODES): number[] {
  return ids.map((id) => story.node(id).node.engine.valueCount(LATEST));
}

test('expired keys are deleted from every replica without a read, each by its own leader', async () => {
  const story = await filled(5000);
  await story.world.pass(8000);
  assert.deepEqual(counts(story), [0, 0, 0]);
  for (const id of NODES) {
    const led = KEYS.filter((key) => story.leader(key) === id);
    assert.equal(story.node(id).node.figures().expiredKeys, led.length);
  }
});

test('a new leader deletes the expired keys that it skipped as a follower', async () => {
  const story = await filled(5000);
  // Disable background expiry on a1, which remains a leader.
  story.node('a1').router.expire = () => 'done';
  await story.world.pass(8000);
  const left = KEYS.filter((key) => story.leader(key) === 'a1').length;
  assert.ok(left > 0);
  assert.deepEqual(counts(story), [left, left, left]);
  story.sim('a1').crash('process');
  await story.until(() => counts(story, ['a2', 'a3']).every((count) => count === 0), 5000);
});

test('a replica that was down during background expiry drops the expired values when it catches up', async () => {
  const story = await filled(5000);
  story.sim('a3').crash('process');
  await story.world.pass(10_000);
  await story.world.settle(story.sim('a3').start());
  await story.until(() => counts(story).every((count) => count === 0), 10_000);
});

test('a leader whose clock jumps ahead deletes nothing early', async () => {
  const story = await filled(20_000);
  story.sim('a1').clock.jumpWall(HOUR_MS);
  await story.world.pass(10_000);
  assert.deepEqual(counts(story), [60, 60, 60]);
  const key = KEYS.find((one) => story.leader(one) === 'a1') as string;
  assert.deepEqual(valuesOf(await story.read('a2', key, 'one')), ['v']);
  await story.world.pass(13_000);
  assert.deepEqual(counts(story), [0, 0, 0]);
});

test("a backup includes keys that have expired only according to their leader's fast clock", async () => {
  const story = await filled(20_000);
  story.sim('a1').clock.jumpWall(HOUR_MS);
  const { node } = story.node('a1');
  const snapshot = node.engine.snapshots.take();
  const batches = new BatchReader(node, snapshot, new BufferPool(0)).batches({
    databases: [LATEST],
    first: 0,
    last: 2 ** 32 - 1,
  });
  const { value: batch } = await story.world.settle(batches.next());
  snapshot.close();
  assert.equal(batch?.summary()[1], KEYS.length);
});

test('a sibling that a read finds expired is deleted from every replica', async () => {
  const story = await filled(HOUR_MS);
  await story.until(() => story.leader('key', SIBLINGS) !== undefined);
  const leader = story.leader('key', SIBLINGS) as string;
  const expiresAtMs = story.node(leader).node.wallMs() + 20_000;
  await story.world.settle(story.writing(leader, 'key', 'old', 'all', { db: SIBLINGS, expiresAtMs }));
  await story.world.settle(story.writing(leader, 'key', 'new', 'all', { db: SIBLINGS, context: [] }));
  assert.deepEqual(story.held(leader, 'key', SIBLINGS), ['new', 'old']);
  story.sim(leader).clock.jumpWall(HOUR_MS);
  assert.deepEqual(valuesOf(await story.read(leader, 'key', 'strict', { db: SIBLINGS })), ['new']);
  await story.world.pass(100);
  for (const id of NODES) assert.deepEqual(story.held(id, 'key', SIBLINGS), ['new']);
});

test('background expiry deletes nothing while no peer reports its clock, as in an earlier release', async () => {
  const story = await filled(5000, { lacks: [TIME] });
  await story.world.pass(10_000);
  assert.deepEqual(counts(story), [60, 60, 60]);
});
