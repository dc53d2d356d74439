/** Tests that planned leadership transfers barely affect clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Leader } from '@torc/cluster/replication/leader/leader';
import { nodesOf, Story } from '../cluster/story.ts';
import { assertRead, isCaughtUp, KEYS, leadsOf, restart, start, startRing, underLoad, writeAll } from './ring.ts';

/** The leader lease. An election after a crash takes at least this long. */
const LEASE_MS = 100;

async function stopMs({ world }: Story, ...ids: readonly string[]): Promise<number> {
  const beganMs = world.scheduler.nowMs();
  await world.settle(Promise.all(world.members.filter(({ id }) => ids.includes(id)).map((member) => member.stop())));
  return world.scheduler.nowMs() - beganMs;
}

test('a new ring is led by its preferred replicas, also when one of them starts late', async () => {
  const story = await Story.start({ seed: 'new', members: nodesOf('a', 3), copies: 3, partitionBits: 3 });
  const isSpread = (): boolean => KEYS.every((key) => story.leader(key) === story.replicas(key)[0]);
  assert.ok(isSpread());
  for (const member of story.world.members) member.loseDisk();
  await start(story, 'a1', 'a2');
  await story.until(() => KEYS.every((key) => story.leader(key) !== undefined));
  await start(story, 'a3');
  await story.until(() => isCaughtUp(story) && story.node('a3').leaders.overview.follows > 0);
  await story.until(isSpread, 500);
});

for (const nodes of [3, 5]) {
  test(`stopping one of ${nodes} nodes fails no request, and none waits for an election`, async () => {
    const story = await startRing('stop', { nodes, partitionBits: 3 });
    const longestMs = await underLoad(story, ['a1', 'a3'], async () => {
      await stopMs(story, 'a2');
      await story.world.pass(100);
    });
    assert.ok(longestMs < LEASE_MS, `${longestMs} ms`);
  });
}

test('stopping all nodes does not wait for leadership transfers', async () => {
  const story = await startRing('all');
  assert.ok((await stopMs(story, 'a1', 'a2', 'a3')) < 300);
  await start(story, 'a1', 'a2', 'a3');
  await assertRead(story, 'a1', 'a');
  for (const id of ['a1', 'a2', 'a3']) assert.ok((await stopMs(story, id)) < 300, id);
});

test('the leadership transfer at shutdown times out when the followers are unreachable', async () => {
  const story = await startRing('silent');
  story.cutOff('a2');
  const { scheduler } = story.world;
  const beganMs = scheduler.nowMs();
  await story.world.settle(story.node('a2').leaders.recovery.handOver());
  assert.ok(scheduler.nowMs() - beganMs < 1600);
});

test('a restarted preferred replica regains leadership after ten seconds, and no request fails', async () => {
  const story = await startRing('back');
  const spread = leadsOf(story).join();
  story.sim('a2').crash('process');
  await assertRead(story, 'a1', 'a');
  await restart(story, 'a2');
  await story.world.pass(9700);
  assert.equal(leadsOf(story)[1], 0);
  const longestMs = await underLoad(story, ['a1', 'a2', 'a3'], () =>
    story.until(() => leadsOf(story).join() === spread, 1000),
  );
  assert.ok(longestMs < LEASE_MS, `${longestMs} ms`);
});

test('leadership returns to a preferred replica in batches of 64 partitions', async (t) => {
  const story = await Story.start({ seed: 'many', members: nodesOf('a', 2), copies: 2, partitionBits: 8 });
  await story.until(() => leadsOf(story).join() === '128,128');
  // With one of two disks full, no majority has free space. The full node then leads all partitions.
  const full = t.mock.getter(story.node('a1').node.engine, 'isFull', () => true);
  await story.until(() => leadsOf(story)[0] === 256);
  full.mock.restore();
  const { mock } = t.mock.method(Leader.prototype, 'handOver');
  await story.until(() => mock.callCount() > 0);
  await story.world.pass(50);
  assert.equal(mock.callCount(), 64);
  await story.until(() => leadsOf(story).join() === '128,128');
});

for (const moment of ['handOver', 'stepDown'] as const) {
  test(`a successor that crashes at ${moment} of a leadership transfer delays requests under 1 s`, async (t) => {
    const story = await startRing(moment, { partitionBits: 0 });
    const [preferred = '', ...others] = story.replicas('key-0');
    await stopMs(story, preferred);
    await start(story, preferred);
    await story.until(() => isCaughtUp(story));
    await story.world.pass(9800);
    const real: (...args: never[]) => void = Reflect.get(Leader.prototype, moment);
    const { mock } = t.mock.method(Leader.prototype, moment, function (this: Leader, ...args: never[]) {
      if (mock.callCount() === 0) story.sim(preferred).crash('dropped');
      // At the time of the transfer, the leader has either just noticed its successor's disconnection, or not yet.
      if (moment === 'handOver') this.disconnected(story.sim(preferred).actor);
      real.apply(this, args);
    });
    const longestMs = await underLoad(story, others, async () => {
      await story.until(() => mock.callCount() > 0);
      await story.world.pass(50);
    });
    assert.ok(longestMs < 1000, `${longestMs} ms`);
  });
}

for (const isBehind of [false, true]) {
  test(`vote requests of a ${isBehind ? 'lagging' : 'caught-up'} replica do not depose an idle leader`, async (t) => {
    const story = await startRing('idle', { partitionBits: 0 });
    const [leader = '', , away = ''] = story.replicas('key-0');
    story.sim(away).crash('process');
    if (isBehind) await writeAll(story, leader, 'b');
    const term = story.node(leader).leaders.leadership?.termOf(0);
    // Let the returning replica's vote requests arrive before the leader resumes replicating to it.
    t.mock.method(story.node(leader).leaders.leadership ?? assert.fail(), 'connected', () => {});
    await start(story, away);
    await story.world.pass(3000);
    assert.deepEqual(story.node(leader).leaders.leadership?.termOf(0), term);
  });
}
