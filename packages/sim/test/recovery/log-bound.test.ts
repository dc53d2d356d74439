/**
 * Tests that a member's commit log stays within its size limit, and that uncommitted changes are still known after a
 * restart.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unhealed } from '../../src/cluster/healed.ts';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { LATEST, nodesOf, Story, valuesOf } from '../cluster/story.ts';

const KEYS = Array.from({ length: 16 }, (_, n) => `key-${n}`);
const ALL = KEYS.map((key) => ({ db: LATEST, key }));

function logBytes({ disk }: SimMember): number {
  return disk.inspect().reduce((sum, { path, sizeBytes }) => sum + (path.startsWith('log-') ? sizeBytes : 0), 0);
}

async function restart(story: Story, members: readonly SimMember[]): Promise<void> {
  for (const member of members) member.crash('dropped');
  await story.world.settle(Promise.all(members.map((member) => member.start())));
}

test('the commit log stays bounded while some partitions have no majority, and they recover later', async () => {
  const story = await Story.start({ seed: 1, members: nodesOf('a', 5), copies: 3, partitionBits: 3 });
  const { world } = story;
  for (const key of KEYS) await story.write('a1', key, 'before', 'all');
  const [survivor, ...victims] = story.replicas('key-0') as [string, string, string];
  assert.equal(story.leader('key-0'), survivor);
  for (const id of victims) story.sim(id).crash('process');
  assert.equal((await story.write(survivor, 'key-0', 'uncommitted', 'strict')).outcome, 'unknown');
  await world.pass(5000);

  const hasMajority = (key: string): boolean => story.replicas(key).filter((id) => victims.includes(id)).length < 2;
  const hot = KEYS.find((key) => hasMajority(key) && story.replicas(key).includes(survivor)) as string;
  const running = world.members.filter(({ id }) => !victims.includes(id));
  for (let round = 0; round < 100; round += 1) {
    assert.equal((await story.write(survivor, hot, 'v'.repeat(1000), 'strict')).outcome, 'applied');
    // The simulated limit is 12 KiB at most, in segments of 4 KiB.
    for (const member of running) assert.ok(logBytes(member) < 48 * 1024, `${member.id}: ${logBytes(member)} bytes`);
  }

  // The other replicas elect a leader that lacks the uncommitted write. The survivor must then undo that write, using
  // the key that it archived from its log.
  story.sim(survivor).crash('dropped');
  await world.settle(Promise.all(victims.map((id) => story.sim(id).start())));
  await story.until(() => story.leader('key-0') !== undefined);
  assert.deepEqual(valuesOf(await story.read(victims[0], 'key-0', 'strict')), ['before']);
  const copied = story.probe.counts.get('leader: a follower is copied');
  await world.settle(story.sim(survivor).start());
  await story.until(() => unhealed(world, ALL).length === 0);
  assert.deepEqual(story.held(survivor, 'key-0'), ['before']);
  assert.equal(story.probe.counts.get('leader: a follower is copied'), copied, 'no copy had to be rebuilt');
});

test('a ring that crashes and restarts with much smaller memtables keeps its data', async () => {
  const story = await Story.start({ seed: 1, members: nodesOf('a', 3), copies: 3, partitionBits: 1 });
  const { members } = story.world;
  for (const member of members) member.engineOptions = { memtableBytes: 1 << 20, logBytes: 1 << 20 };
  await restart(story, members);
  await story.until(() => unhealed(story.world, ALL).length === 0);
  const value = 'v'.repeat(5000);
  for (const key of KEYS) assert.equal((await story.write('a1', key, value, 'all')).outcome, 'applied');
  for (const member of members) member.engineOptions = { memtableBytes: 4096 };
  await restart(story, members);
  await story.until(() => unhealed(story.world, ALL).length === 0, 10_000);
  for (const key of KEYS) assert.deepEqual(valuesOf(await story.read('a2', key, 'strict')), [value]);
});
