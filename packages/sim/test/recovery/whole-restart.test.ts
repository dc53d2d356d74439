/** Tests restarting all nodes of a cluster. Each node rebuilds its replication backlog from its commit log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compactAll } from '../../src/cluster/healed.ts';
import type { Story } from '../cluster/story.ts';
import { assertHeld, assertRead, isCaughtUp, start, startRing, writeAll } from './ring.ts';

const ALL = ['a1', 'a2', 'a3'];

function copiesIn({ probe }: Story): number {
  return probe.counts.get('leader: a follower is copied') ?? 0;
}

async function stop(story: Story, ...ids: readonly string[]): Promise<void> {
  await story.world.settle(Promise.all(ids.map((id) => story.sim(id).stop())));
}

async function startAll(story: Story): Promise<void> {
  await start(story, ...ALL);
  await story.until(() => isCaughtUp(story));
  await story.world.pass(100);
}

for (const seed of [1, 2, 3]) {
  test(`after a clean restart of all nodes, no replica is compared or copied, seed ${seed}`, async () => {
    const story = await startRing(`whole restart ${seed}`);
    const before = copiesIn(story);
    await stop(story, ...ALL);
    await startAll(story);
    // Stop the nodes one at a time, so that the last two hold an election without the first.
    for (const id of ALL) await stop(story, id);
    await startAll(story);
    assert.equal(copiesIn(story), before);
    await assertRead(story, 'a1', 'a');
  });
}

function crashAll(story: Story): void {
  for (const id of ALL) story.sim(id).crash('dropped');
}

/**
 * Starts a cluster whose keys are flushed to SSTables, and whose log limit is large enough for the test's later writes.
 */
async function flushedRing(seed: string): Promise<Story> {
  const story = await startRing(seed);
  await stop(story, ...ALL);
  const sizes = { memoryBytes: 1 << 20, memtableBytes: 1 << 17, segmentBytes: 1 << 16, logBytes: 1 << 20 };
  for (const id of ALL) story.sim(id).engineOptions = sizes;
  await startAll(story);
  await compactAll(story.world);
  await story.world.pass(1000);
  return story;
}

for (const seed of [1, 2]) {
  test(`after a crash of all nodes, no replica is compared or copied, seed ${seed}`, async () => {
    const story = await flushedRing(`whole crash ${seed}`);
    const before = copiesIn(story);
    await writeAll(story, 'a1', 'b');
    crashAll(story);
    await startAll(story);
    assertHeld(story, 'a3', 'b');
    // Crash again when idle. The log then holds no writes, only an entry with the replication positions.
    await story.world.pass(1500);
    await compactAll(story.world);
    await story.world.pass(1000);
    crashAll(story);
    await startAll(story);
    assert.equal(copiesIn(story), before);
  });
}

test('a node that stopped before the last writes receives them after a restart of all nodes', async () => {
  const story = await startRing('stopped early');
  await stop(story, 'a3');
  await writeAll(story, 'a1', 'b');
  await story.world.pass(2000);
  await stop(story, 'a1', 'a2');
  await startAll(story);
  assertHeld(story, 'a3', 'b');
});

test('state saved at an earlier clean stop does not hide later writes from a lagging replica', async () => {
  const story = await startRing('outdated note');
  await stop(story, ...ALL);
  await startAll(story);
  story.sim('a3').crash('process');
  await story.world.pass(2000);
  await writeAll(story, 'a1', 'b');
  await story.world.pass(5000);
  for (const id of ['a1', 'a2']) story.sim(id).crash('process');
  await startAll(story);
  assertHeld(story, 'a3', 'b');
});
