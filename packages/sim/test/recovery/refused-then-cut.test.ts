/**
 * Tests the interval after a disk refuses a write batch and before replication restarts, when memory is ahead of the
 * disk.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderRing } from '@torc/node/replication/leader-ring';
import { nodesOf, Story } from '../cluster/story.ts';

test('a follower that disconnects just after its disk rejected an append receives that write again', async () => {
  const story = await Story.start({ seed: 'refused', members: nodesOf('a', 3), copies: 3 });
  const { world } = story;
  await world.pass(1000);
  const leader = story.leader('k') as string;
  const follower = story.sim(story.replicas('k').find((id) => id !== leader) as string);
  await story.write(leader, 'k', 'old', 'all');
  follower.disk.capacityBytes = 0;
  // Pause the follower, so that it reads the appends and their commit notification in the same event-loop turn.
  follower.clock.block(60);
  const value = 'new'.repeat(2000);
  await story.write(leader, 'k', value, 'quorum');
  await story.write(leader, 'other', 'value', 'quorum');
  assert.ok(await world.scheduler.runUntil(() => follower.running.leaders.trusted === undefined, 1000));
  follower.disk.capacityBytes = Number.POSITIVE_INFINITY;
  world.network.reset([follower.host]);
  await world.pass(3000);
  assert.deepEqual(story.held(follower.id, 'k'), [value]);
});

test('a node whose disk refused a batch before replication began recovers when it begins', async (t) => {
  const story = await Story.start({ seed: 'early', members: nodesOf('a', 3), copies: 3 });
  story.sim('a3').crash('process');
  const { mock } = t.mock.method(LeaderRing.prototype, 'begin', () => {});
  await story.world.settle(story.sim('a3').start());
  mock.restore();
  const { leaders } = story.node('a3');
  leaders.onRefused();
  await story.world.pass(1000);
  assert.equal(leaders.leadership, undefined);
  leaders.begin();
  await story.until(() => leaders.hasCopy(0));
});
