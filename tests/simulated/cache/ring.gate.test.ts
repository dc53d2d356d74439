/** Eviction on a simulated ring, in the cases that the cluster runs do not check. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wallMsFromStamp } from '@torc/base/record/dot';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { readLocalRecord } from '@torc/sim/cluster/buckets';
import { flushAndCompactAllMembers } from '@torc/sim/cluster/convergence';
import { CacheHistory } from '@torc/sim/cluster/eviction/cache-history';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { sendPipeline } from '@torc/sim/workloads/list-client';

const RING = { ...SMALL_SHARDED, partitionBits: 1, engineScale: 4 };

function writes(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `SET ${prefix}${n} ${'.'.repeat(440)}`);
}

test('the checker finds a value that returns, but not one that a concurrent read has missed', () => {
  const verdicts = [3, 1].map((missedFromMs) => {
    const history = new CacheHistory();
    history.noteWrite('k', 'v', false);
    history.noteSighting('k', { value: 'v', beganMs: 0, endedMs: 2 });
    history.noteSighting('k', { value: undefined, beganMs: missedFromMs, endedMs: 4 });
    history.noteSighting('k', { value: 'v', beganMs: 5, endedMs: 6 });
    return history.check().length;
  });
  assert.deepEqual(verdicts, [1, 0]);
});

test('an idle database shrinks before a busy one that has another leader', async () => {
  const { world } = new SimRing({
    ...RING,
    seed: 'cold first',
    buckets: DEFAULT_BUCKETS.slice(0, 2),
    unsharded: [0, 1],
  });
  const first = world.members[0] as SimMember;
  await world.start();
  await sendPipeline(world, first, 'CONFIG SET maxmemory 100kb maxmemory-policy allkeys-lru', ...writes('old', 150));
  await world.pass(20_000);
  for (const line of writes('new', 150)) await sendPipeline(world, first, 'SELECT 1', line);
  const { router } = first.running;
  assert.equal(new Set([0, 1].map((db) => router.leaderOf(router.partitionAt(db, 0) as number))).size, 2);
  const [idle, , busy] = (await sendPipeline(world, first, 'DBSIZE', 'SELECT 1', 'DBSIZE')).map(Number);
  assert.ok((idle as number) < 60 && (busy as number) >= 145, `${idle} idle and ${busy} busy keys are left`);
});

for (const [layout, options] of Object.entries({ default: {}, sharded: { unsharded: [], partitionBits: 4 } })) {
  test(`in the ${layout} layout, a cache under continuous writes stays within 5 % of its budget`, async () => {
    const budgetBytes = 250_000;
    const cluster = await SimRing.start(options);
    const clients = cluster.world.members.map(({ id }) => cluster.pipeline(id));
    const run = cluster.pipeline('n1');
    await run(`CONFIG SET maxmemory ${budgetBytes} maxmemory-policy allkeys-lru`);
    const shares: number[] = [];
    // Each round writes 2 % of the budget.
    for (let round = 0; round < 150; round += 1) {
      const replies = await clients[round % clients.length]?.(...writes(`k${round}.`, 10));
      assert.deepEqual(new Set(replies), new Set(['OK']));
      if (round >= 50)
        shares.push(Number(cluster.node('n1').node.evictor.status().budgets[0]?.liveBytes) / budgetBytes);
    }
    // Counting the keys is independent of the evictor's own accounting.
    shares.push((Number(await run('DBSIZE')) * 500) / budgetBytes);
    const [lowest, highest] = [Math.min(...shares), Math.max(...shares)];
    assert.ok(lowest > 0.95 && highest < 1.05, `the live data were from ${lowest} to ${highest} of the budget`);
  });
}

test('noeviction rejects writes through every member, also in partitions that did not grow', async () => {
  const { world } = new SimRing({ ...RING, seed: 'full' });
  await world.start();
  await sendPipeline(world, world.members[0] as SimMember, 'CONFIG SET maxmemory 10kb', ...writes('{a}', 25));
  await world.pass(1000);
  for (const member of world.members) {
    for (const reply of await sendPipeline(world, member, ...writes('k', 8))) assert.match(reply, /^OOM /);
  }
});

test('a cache purges the tombstones of missing keys while a member is down, even if it evicts nothing', async () => {
  const { world } = new SimRing({ ...RING, cruelty: 0, seed: 'invalidations' });
  const [first, , down] = world.members as [SimMember, SimMember, SimMember];
  await world.start();
  await sendPipeline(world, first, 'CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru');
  down.crash('process');
  await world.pass(3000);
  assert.deepEqual(await sendPipeline(world, first, 'DEL page'), ['0']);
  await world.pass(6000);
  const deletes = Array.from({ length: 300 }, (_, n) => `DEL ${String(n).padEnd(400, '.')}`);
  await sendPipeline(world, first, ...deletes);
  await world.pass(2500);
  await flushAndCompactAllMembers(world);
  first.running.node.engine.parts.records.clear();
  assert.equal(readLocalRecord(first.running.node, { db: 0, key: 'page' }), undefined);
});

test('the settings cannot change without a majority', async () => {
  const { world } = new SimRing({ ...RING, seed: 'refusals' });
  const [first, , last] = world.members as [SimMember, SimMember, SimMember];
  const set = async (bytes: number): Promise<string> =>
    (await sendPipeline(world, first, `CONFIG SET maxmemory ${bytes}`)).join();
  await world.start();
  await world.pass(3000);
  assert.equal(await set(1), 'OK');
  world.network.isolate([first.host]);
  assert.match(await set(2), /too few members can be reached: nothing was changed/);
  assert.match(await set(1), /too few members can be reached/);
  assert.deepEqual(await sendPipeline(world, last, 'CONFIG GET maxmemory'), ['maxmemory 1']);
});

test("a transaction cannot change a ring's budget, because it could not report a refusal", async () => {
  const { world } = new SimRing({ ...RING, seed: 'queued' });
  await world.start();
  const queue = async (bytes: number): Promise<string | undefined> =>
    (await sendPipeline(world, world.members[0] as SimMember, 'MULTI', `CONFIG SET maxmemory ${bytes}`, 'EXEC'))[1];
  assert.deepEqual([await queue(0), await queue(1)], ['QUEUED', 'ERR Command not allowed inside a transaction']);
});

test('a returning member gets the current sizes before it leads, and does not evict based on old ones', async () => {
  const { world } = new SimRing({ ...RING, seed: 'return' });
  await world.start();
  const { router } = (world.members[0] as SimMember).running;
  const leader = router.leaderOf(router.partitionAt(0, 0) as number);
  const apart = world.members.find(({ running }) => running.node.identity.actor === leader) as SimMember;
  const other = world.members.find((member) => member !== apart) as SimMember;
  const liveBytesAt = ({ running }: SimMember): unknown => running.node.evictor.status().budgets[0]?.liveBytes;
  await sendPipeline(world, other, 'CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru', ...writes('k', 40));
  await world.pass(2000);
  const cut = world.network.isolate([apart.host], 'refuse');
  await world.pass(3000);
  await sendPipeline(world, other, 'FLUSHDB');
  await world.pass(2000);
  cut.heal();
  // Writes keep the periodic reports going, so that none is overdue when the member returns.
  while (apart.running.ring.others.some((actor) => !apart.running.peers.isConnected(actor)))
    await sendPipeline(world, other, 'SET a 1');
  await world.pass(50);
  assert.ok(Number(liveBytesAt(apart)) < 1000, `it assumes ${String(liveBytesAt(apart))} live bytes`);
});

test('keys with a TTL on other members do not let a database outgrow a volatile budget', async () => {
  const buckets = DEFAULT_BUCKETS.slice(0, 7);
  const unsharded = buckets.map((_, db) => db);
  const { world } = new SimRing({ ...RING, seed: 'apart', nodes: buckets.length, buckets, unsharded });
  const first = world.members[0] as SimMember;
  await world.start();
  const { partitions } = first.running.leaders;
  const replicas = unsharded.map((db) => partitions.replicasOf(partitions.at(db, 0) as number));
  const apartFrom = (own: number[]): number => replicas.findIndex((one) => !one.some((actor) => own.includes(actor)));
  const full = replicas.findIndex((own) => apartFrom(own) >= 0);
  const expiring = apartFrom(replicas[full] as number[]);
  await sendPipeline(world, first, 'CONFIG SET maxmemory 10kb maxmemory-policy volatile-lru');
  await sendPipeline(world, first, `SELECT ${expiring}`, 'SET a 1 EX 1000', `SELECT ${full}`, ...writes('k', 25));
  await world.pass(2000);
  assert.match((await sendPipeline(world, first, `SELECT ${full}`, 'SET b 1'))[1] ?? '', /^OOM /);
});

for (const removal of [
  'CONFIG SET maxmemory 0 maxmemory-policy noeviction',
  'CONFIG SET maxmemory-policy volatile-lru',
  'TORC.DB CACHE 0 0 noeviction',
]) {
  test(`after ${removal}, a later write is kept, also from a clock below the horizon`, async () => {
    const { world } = new SimRing({ ...RING, seed: 'removed', levels: SLOPPY_LEVELS });
    const [first, , apart] = world.members as [SimMember, SimMember, SimMember];
    apart.clock.jumpWall(-30_000);
    await world.start();
    await sendPipeline(world, first, 'CONFIG SET maxmemory 10kb maxmemory-policy allkeys-lru');
    const cut = world.network.isolate([apart.host]);
    await world.pass(3000);
    await world.pass(10_000);
    const { settings } = first.running.node.evictor;
    for (let round = 0; round < 40 && settings.horizonOf(0) === 0; round += 1) {
      await sendPipeline(world, first, ...writes(`k${round}.`, 100));
      await world.pass(2500);
    }
    await sendPipeline(world, first, removal);
    assert.deepEqual(await sendPipeline(world, apart, 'SET after 1'), ['OK']);
    assert.ok(apart.running.node.wallMs() < wallMsFromStamp(settings.horizonOf(0)), 'its clock is below the horizon');
    cut.heal();
    await world.pass(5000);
    assert.deepEqual(await sendPipeline(world, first, 'GET after'), ['1']);
  });
}

for (const [change, fault] of [
  ['CONFIG SET maxmemory 0 maxmemory-policy allkeys-lfu', 'none'],
  ['CONFIG SET maxmemory 0 maxmemory-policy noeviction', 'restarts'],
  ['CONFIG SET maxmemory 1gb maxmemory-policy volatile-lru', 'none'],
  ['TORC.DB CACHE 0 0 noeviction', 'none'],
] as const) {
  test(`after ${change}, a late hint undoes no delete`, async () => {
    const { world } = new SimRing({ ...RING, seed: 'deleted', levels: SLOPPY_LEVELS });
    const [first, second, apart] = world.members as [SimMember, SimMember, SimMember];
    await world.start();
    await sendPipeline(world, first, 'CONFIG SET maxmemory 10kb maxmemory-policy allkeys-lru');
    const cut = world.network.isolate([apart.host]);
    await world.pass(3000);
    assert.deepEqual(await sendPipeline(world, apart, 'SET before old', 'SET after old'), ['OK', 'OK']);
    await world.pass(3000);
    assert.deepEqual(await sendPipeline(world, first, 'SET before new', 'DEL before'), ['OK', '1']);
    const isPurged = (): boolean =>
      [first, second].every(({ running }) => readLocalRecord(running.node, { db: 0, key: 'before' }) === undefined);
    for (let round = 0; round < 40 && !isPurged(); round += 1) {
      await sendPipeline(world, first, ...writes(`k${round}.`, 100));
      await world.pass(2500);
      await flushAndCompactAllMembers(world);
      // The record cache can keep a tombstone that compaction has purged.
      for (const { running } of [first, second]) running.node.engine.parts.records.clear();
    }
    assert.ok(isPurged());
    await sendPipeline(world, first, change, 'SET after new', 'DEL after');
    await flushAndCompactAllMembers(world);
    assert.deepEqual(await sendPipeline(world, apart, 'SET later 1'), ['OK']);
    // The member that is cut off restarts with the old policy.
    for (const member of fault === 'restarts' ? world.members : []) {
      member.crash('process');
      await world.settle(member.start());
    }
    cut.heal();
    await world.pass(5000);
    assert.deepEqual(await sendPipeline(world, first, 'GET before', 'GET after', 'GET later'), ['null', 'null', '1']);
  });
}

for (const budget of [
  'CONFIG SET maxmemory 40kb',
  'CONFIG SET maxmemory 40kb maxmemory-policy volatile-lru',
  'TORC.DB CACHE 0 40kb noeviction',
]) {
  test(`writes at level one stay within the budget of ${budget}`, async () => {
    const { world } = new SimRing({ ...RING, seed: 'level one', nodes: 4, unsharded: [0] });
    const first = world.members[0] as SimMember;
    await world.start();
    await sendPipeline(world, first, budget);
    let accepted = 0;
    for (const member of world.members) {
      const replies = await sendPipeline(world, member, 'TORC.LEVEL WRITE one', ...writes(`${member.id}.`, 200));
      assert.equal(replies.at(-1), "OOM command not allowed when used memory > 'maxmemory'.");
      accepted += replies.filter((reply) => reply === 'OK').length;
      await world.pass(2000);
    }
    assert.ok(accepted >= 75 && accepted <= 90, `${accepted} writes of 500 bytes were accepted`);
    assert.deepEqual(await sendPipeline(world, first, 'DBSIZE'), [String(accepted)]);
  });
}

test('a member that is cut off counts its hints against the budget, and still deletes', async () => {
  const { world } = new SimRing({ ...RING, seed: 'cut off', levels: SLOPPY_LEVELS });
  const apart = world.members[2] as SimMember;
  const run = (...lines: string[]): Promise<string[]> => sendPipeline(world, apart, ...lines);
  await world.start();
  await run('CONFIG SET maxmemory 10kb');
  world.network.isolate([apart.host]);
  await world.pass(3000);
  const overwrites = Array.from({ length: 40 }, () => writes('{a}', 1)).flat();
  assert.deepEqual(new Set(await run(...overwrites)), new Set(['OK']));
  assert.match((await run(...writes('{a}', 40))).at(-1) ?? '', /^OOM /);
  assert.match((await run('MSET {a}x 1 {a}y 1')).join(), /^OOM /);
  assert.deepEqual(await run('EXISTS {a}x {a}y', 'DEL {a}0 {a}1'), ['0', '2']);
  assert.deepEqual(await run('SET b 1'), ['OK']);
});

test('LFU counts a write at level one on the leader, whichever member has accepted it', async () => {
  const { world } = new SimRing({ ...RING, seed: 'counted' });
  const first = world.members[0] as SimMember;
  await world.start();
  await sendPipeline(world, first, 'CONFIG SET maxmemory-policy allkeys-lfu');
  for (const member of world.members) await sendPipeline(world, member, 'TORC.LEVEL WRITE one', 'SET a 1');
  await world.pass(500);
  assert.deepEqual(await sendPipeline(world, first, 'OBJECT FREQ a'), ['3']);
});
