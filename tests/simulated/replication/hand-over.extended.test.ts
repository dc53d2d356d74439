/** Tests that planned leadership transfers barely affect clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Leader } from '@torc/cluster/replication/leader/leader';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import {
  assertAllKeysRead,
  isCaughtUp,
  KEYS,
  leaderCounts,
  reportClients,
  restart,
  start,
  startRing,
  underLoad,
  writeAll,
} from '../recovery/ring.ts';

/** The leader lease. An election after a crash takes at least this long. */
const LEASE_MS = 100;

async function stopMs({ world }: SimRing, ...ids: readonly string[]): Promise<number> {
  const beganMs = world.scheduler.nowMs();
  await world.settle(Promise.all(world.members.filter(({ id }) => ids.includes(id)).map((member) => member.stop())));
  return world.scheduler.nowMs() - beganMs;
}

test('a new ring is led by its preferred replicas, also when one of them starts late', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'new', members: nodesInDc('a', 3), partitionBits: 3 });
  const isSpread = (): boolean => KEYS.every((key) => cluster.leader(key) === cluster.replicas(key)[0]);
  assert.ok(isSpread());
  for (const member of cluster.world.members) member.loseDisk();
  await start(cluster, 'a1', 'a2');
  await cluster.world.until(() => KEYS.every((key) => cluster.leader(key) !== undefined));
  await start(cluster, 'a3');
  await cluster.world.until(() => isCaughtUp(cluster) && cluster.node('a3').leaders.overview.follows > 0);
  await cluster.world.until(isSpread, { withinMs: 500 });
});

test('after all nodes restart, a preferred replica that starts late leads without the usual delay', async () => {
  const cluster = await startRing('late');
  const spread = leaderCounts(cluster).join();
  await stopMs(cluster, 'a1', 'a2', 'a3');
  await start(cluster, 'a1', 'a2');
  await assertAllKeysRead(cluster, 'a1', 'a');
  await start(cluster, 'a3');
  await cluster.world.until(() => leaderCounts(cluster).join() === spread, { withinMs: 2000 });
});

for (const nodes of [3, 5]) {
  test(`stopping one of ${nodes} nodes fails no request, and none waits for an election`, async () => {
    const cluster = await startRing('stop', { nodes, partitionBits: 3 });
    const longestMs = await underLoad(cluster, ['a1', 'a3'], async () => {
      await stopMs(cluster, 'a2');
      await cluster.world.pass(100);
    });
    assert.ok(longestMs < LEASE_MS, `${longestMs} ms`);
  });
}

test('stopping all nodes does not wait for leadership transfers', async () => {
  const cluster = await startRing('all');
  assert.ok((await stopMs(cluster, 'a1', 'a2', 'a3')) < 300);
  await start(cluster, 'a1', 'a2', 'a3');
  await assertAllKeysRead(cluster, 'a1', 'a');
  for (const id of ['a1', 'a2', 'a3']) assert.ok((await stopMs(cluster, id)) < 300, id);
});

test('the leadership transfer at shutdown times out when the followers are unreachable', async () => {
  const cluster = await startRing('silent');
  cluster.cutOff('a2');
  const { scheduler } = cluster.world;
  const beganMs = scheduler.nowMs();
  await cluster.world.settle(cluster.node('a2').leaders.recovery.handOver());
  assert.ok(scheduler.nowMs() - beganMs < 1600);
});

test('a restarted preferred replica regains leadership after ten seconds, and no request fails', async () => {
  const cluster = await startRing('back');
  const spread = leaderCounts(cluster).join();
  cluster.sim('a2').crash('process');
  await assertAllKeysRead(cluster, 'a1', 'a');
  await restart(cluster, 'a2');
  await cluster.world.pass(9700);
  assert.equal(leaderCounts(cluster)[1], 0);
  const longestMs = await underLoad(cluster, ['a1', 'a2', 'a3'], () =>
    cluster.world.until(() => leaderCounts(cluster).join() === spread, { withinMs: 1000 }),
  );
  assert.ok(longestMs < LEASE_MS, `${longestMs} ms`);
});

test('under load, a member gives up and regains its partitions a few at a time', async (t) => {
  const cluster = await SimRing.start({ unsharded: [], partitionBits: 6, hasFixedLatency: true });
  const { world } = cluster;
  await reportClients(t, cluster, 100);
  await world.pass(10_000);
  const ledByOthers = (): number =>
    cluster.node('n1').leaders.overview.leads + cluster.node('n3').leaders.overview.leads;
  /** Returns the most partitions that changed their leader within 50 ms. */
  const largestStepUntil = async (target: number): Promise<number> => {
    let [before, largest] = [ledByOthers(), 0];
    const isReached = (): boolean => {
      [before, largest] = [ledByOthers(), Math.max(largest, Math.abs(ledByOthers() - before))];
      return before === target;
    };
    await world.until(isReached, { stepMs: 50, withinMs: 12_000 });
    return largest;
  };
  const usual = ledByOthers();
  const stopped = cluster.sim('n2').stop();
  assert.ok((await largestStepUntil(64)) <= 4);
  await world.settle(stopped);
  await cluster.startNode('n2');
  assert.ok((await largestStepUntil(usual)) <= 2);
});

test('without clients, leadership returns to a preferred replica in batches of 64 partitions', async (t) => {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed: 'many',
    members: nodesInDc('a', 2),
    replicaCount: 2,
    partitionBits: 8,
  });
  await cluster.world.until(() => leaderCounts(cluster).join() === '128,128');
  // With one of two disks full, no majority has free space. The full node then leads all partitions.
  const full = t.mock.getter(cluster.node('a1').node.engine, 'isFull', () => true);
  await cluster.world.until(() => leaderCounts(cluster)[0] === 256);
  full.mock.restore();
  const { mock } = t.mock.method(Leader.prototype, 'handOver');
  await cluster.world.until(() => mock.callCount() > 0);
  await cluster.world.pass(50);
  assert.equal(mock.callCount(), 64);
  await cluster.world.until(() => leaderCounts(cluster).join() === '128,128');
});

for (const moment of ['handOver', 'stepDown'] as const) {
  test(`if the new leader crashes during a leadership transfer (${moment}), no request waits a second`, async (t) => {
    const cluster = await startRing(moment, { partitionBits: 0 });
    const [preferred = '', ...others] = cluster.replicas('key-0');
    await stopMs(cluster, preferred);
    await start(cluster, preferred);
    await cluster.world.until(() => isCaughtUp(cluster));
    await cluster.world.pass(9800);
    const real: (...args: never[]) => void = Reflect.get(Leader.prototype, moment);
    const { mock } = t.mock.method(Leader.prototype, moment, function (this: Leader, ...args: never[]) {
      if (mock.callCount() === 0) cluster.sim(preferred).crash('dropped');
      // At the time of the transfer, the leader has either just noticed its successor's disconnection, or not yet.
      if (moment === 'handOver') this.disconnected(cluster.sim(preferred).actor);
      real.apply(this, args);
    });
    const longestMs = await underLoad(cluster, others, async () => {
      await cluster.world.until(() => mock.callCount() > 0);
      await cluster.world.pass(50);
    });
    assert.ok(longestMs < 1000, `${longestMs} ms`);
  });
}

for (const isBehind of [false, true]) {
  test(`vote requests of a ${isBehind ? 'lagging' : 'caught-up'} replica do not depose an idle leader`, async (t) => {
    const cluster = await startRing('idle', { partitionBits: 0 });
    const [leader = '', , away = ''] = cluster.replicas('key-0');
    cluster.sim(away).crash('process');
    if (isBehind) await writeAll(cluster, leader, 'b');
    const term = cluster.node(leader).leaders.leadership?.termOf(0);
    // Let the returning replica's vote requests arrive before the leader resumes replicating to it.
    t.mock.method(cluster.node(leader).leaders.leadership ?? assert.fail(), 'connected', () => {});
    await start(cluster, away);
    await cluster.world.pass(3000);
    assert.deepEqual(cluster.node(leader).leaders.leadership?.termOf(0), term);
  });
}
