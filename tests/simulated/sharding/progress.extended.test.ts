/** A layout change finishes on slow and busy rings, or says why it does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Level } from '@torc/base/consistency-level';
import { hasShardingLayoutStagingClass, pendingShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { type ShardingLayout, shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { DecodingReplyBuffer } from '@torc/commands/embedded/decoding-reply-buffer';
import { EmbeddedCommands } from '@torc/commands/embedded/embedded-commands';
import { BatchDurabilityWaiters } from '@torc/storage/commit-log/batch-durability-waiters';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { CommandTable } from '@torc/commands/table/command-table';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { nodesInDc, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

async function startRing(roundTripMs: number, options: SimRingOptions = {}): Promise<SimRing> {
  const ring = await SimRing.start({ partitionBits: 2, partitionsPerMember: 0, hasFixedLatency: true, ...options });
  const hosts = ring.world.members.map(({ host }) => host);
  for (const [at, host] of hosts.entries())
    ring.world.network.slow([host], hosts.slice(at + 1), { latencyFactor: roundTripMs / 2 });
  await ring.world.pass(10 * roundTripMs);
  await ring.write('n1', 'first', 'v', 'quorum');
  return ring;
}

function membershipAt(ring: SimRing, id: string): MembershipApi {
  return new MembershipApi(ring.node(id), ring.sim(id).clock);
}

function databasesAt(ring: SimRing, id: string): DatabaseApi {
  return new DatabaseApi(ring.node(id), membershipAt(ring, id), ring.sim(id).clock);
}

function change(ring: SimRing, layout: ShardingLayout, withinMs: number): Promise<unknown> {
  return ring.world.settle(databasesAt(ring, 'n1').changeLayout([0], layout, withinMs));
}

function failedAttempts({ probe }: SimRing): number {
  return probe.counts.get('layout: an attempt was given up') ?? 0;
}

interface Writer {
  readonly db: number;
  readonly level: Level;
}

/**
 * Runs `work` while each writer sets new keys through all members in turn. Checks that every write succeeds and reaches
 * all its replicas, and returns the longest latency.
 */
async function whileWriting(
  ring: SimRing,
  writers: readonly Writer[],
  intervalMs: number,
  work: () => Promise<void>,
): Promise<number> {
  const { world } = ring;
  const writes: Promise<{ db: number; key: string; outcome: string; tookMs: number }>[] = [];
  const write = (round: number): void => {
    for (const { db, level } of writers) {
      const [key, beganMs] = [`${level}-${round}`, world.scheduler.nowMs()];
      const sent = ring.startWrite(`n${1 + (round % world.members.length)}`, key, 'v', level, { db });
      writes.push(sent.then(({ outcome }) => ({ db, key, outcome, tookMs: world.scheduler.nowMs() - beganMs })));
    }
    timer = world.clock.setTimer(intervalMs, () => write(round + 1));
  };
  let timer = world.clock.setTimer(0, () => write(0));
  await work();
  timer.cancel();
  const results = await world.settle(Promise.all(writes));
  await world.pass(5000);
  for (const { db, key, outcome } of results) {
    assert.equal(outcome, 'applied', `${key} in database ${db}`);
    for (const id of ring.replicas(key, db)) assert.deepEqual(ring.storedValues(id, key, db), ['v'], `${key} at ${id}`);
  }
  return Math.max(...results.map(({ tookMs }) => tookMs));
}

/** Makes a member need this long to finish its commands in each attempt, as if it were overloaded. */
function delayDrain(ring: SimRing, id: string, delayMs: () => number): void {
  const { router, ring: view } = ring.node(id);
  const isDrained = router.isDrained.bind(router);
  let sinceMs = 0;
  view.onChange(() => (sinceMs = ring.world.scheduler.nowMs()));
  router.isDrained = () => ring.world.scheduler.nowMs() - sinceMs >= delayMs() && isDrained();
}

const TWO_DCS = {
  replicaCount: 4,
  replicaCountByDc: [
    { dc: 'a', replicaCount: 3 },
    { dc: 'b', replicaCount: 1 },
  ],
};

const HINTING_WRITERS = [0, 1, 2].flatMap((db) => (['one', 'local_quorum'] as const).map((level) => ({ db, level })));

for (const { roundTripMs, intervalMs } of [
  { roundTripMs: 20, intervalMs: 20 },
  { roundTripMs: 200, intervalMs: 100 },
]) {
  test(`layouts change at the first attempt beside writers at one and local_quorum, ${roundTripMs} ms apart`, async () => {
    const ring = await startRing(roundTripMs, { unsharded: [0, 1] });
    await whileWriting(ring, HINTING_WRITERS, intervalMs, async () => {
      for (const layout of ['sharded', 'unsharded'] as const)
        assert.equal(await change(ring, layout, 1000 + 40 * roundTripMs), 'done');
    });
    assert.equal(failedAttempts(ring), 0);
  });

  test(`layouts change in two data centres, where writers at local_quorum make hints, ${roundTripMs} ms apart`, async () => {
    const members = ['a', 'a', 'a', 'b'].map((dc, at) => ({
      id: `n${at + 1}`,
      host: `n${at + 1}`,
      rack: 'r',
      dc,
      weight: 100,
    }));
    const ring = await startRing(roundTripMs, { ...TWO_DCS, members, unsharded: [0, 1] });
    const writers = HINTING_WRITERS.filter(({ level }) => level === 'local_quorum');
    await whileWriting(ring, writers, intervalMs, async () => {
      await ring.world.until(() => ring.node('n4').leaders.hintCount > 0, { withinMs: 1000 });
      for (const layout of ['sharded', 'unsharded'] as const)
        assert.equal(await change(ring, layout, 1000 + 40 * roundTripMs), 'done');
    });
    assert.equal(failedAttempts(ring), 0);
  });
}

test('attempts that fail even with the longest timeout pause clients for at most a tenth of the time', async () => {
  const ring = await startRing(2);
  delayDrain(ring, 'n2', () => Number.POSITIVE_INFINITY);
  await change(ring, 'sharded', 0);
  await ring.world.until(() => failedAttempts(ring) === 5, { stepMs: 500 });
  await ring.world.pass(70_000);
  assert.equal(failedAttempts(ring), 5);
});

test('a database moves to other members and back beside writers at one, local_quorum and quorum, 200 ms apart', async () => {
  const ring = await startRing(200, { nodes: 4 });
  const writers = (['one', 'local_quorum', 'quorum'] as const).map((level) => ({ db: 0, level }));
  await whileWriting(ring, writers, 100, async () => {
    for (const layout of ['unsharded', 'sharded'] as const) assert.equal(await change(ring, layout, 40_000), 'done');
  });
});

test('attempts get more time on an overloaded ring, and every member reports why they failed', async () => {
  const ring = await startRing(2);
  delayDrain(ring, 'n2', () => 3000);
  await whileWriting(ring, [{ db: 0, level: 'quorum' }], 200, async () => {
    assert.equal(await change(ring, 'sharded', 3500), 'pending');
    const [status] = await ring.world.settle(databasesAt(ring, 'n3').list());
    assert.equal(status?.change?.obstacle, 'attempt 2 failed and will be repeated: n2 has commands in progress');
    assert.equal(await change(ring, 'sharded', 15_000), 'done');
  });
  assert.equal(failedAttempts(ring), 3);
});

test('an addition is not done before database 0 is sharded, and says what it waits for', async () => {
  const ring = await startRing(2);
  let drainMs = Number.POSITIVE_INFINITY;
  delayDrain(ring, 'n2', () => drainMs);
  await ring.pipeline('n1')(...Array.from({ length: 20 }, (_, n) => `SET key${n} v`));
  const membership = membershipAt(ring, 'n1');
  const node = { id: 'n4', host: 'n4', address: 'n4', rack: 'r', dc: 'a', weight: 100 };
  await ring.world.settle(membership.apply({ kind: 'add', node }, { shards: [0] }));
  await ring.world.pass(15_000);
  const [addition] = membership.list();
  assert.deepEqual([addition?.state, addition?.replicasLeft], ['running', addition?.replicas]);
  assert.match(addition?.waitsFor ?? '', /database 0 to be sharded/);
  drainMs = 0;
  await ring.world.until(() => membership.list()[0]?.state === 'done');
  assert.ok(ring.node('n4').node.engine.valueCount(0) > 0);
});

test('empty databases change their layout without errors and without moves', async () => {
  const ring = await startRing(2, { nodes: 5 });
  const { world } = ring;
  const reads: Promise<{ outcome: string }>[] = [];
  ring.node('n2').ring.onChange((topology) => {
    assert.ok(!hasShardingLayoutStagingClass(topology));
    const read = { kind: 'read', db: 1, key: 'k', level: 'quorum', isPlain: true } as const;
    reads.push(world.sleep(1).then(() => ring.sim('n2').ask(read)));
  });
  for (const layout of ['sharded', 'unsharded'] as const) {
    await world.settle(databasesAt(ring, 'n1').setLayout([1, 2], layout));
    for (const db of [1, 2]) assert.equal(shardingLayoutOf(world.topology, db), layout);
  }
  const results = await world.settle(Promise.all(reads));
  assert.deepEqual([...new Set(results.map(({ outcome }) => outcome))], ['applied']);
});

test('a database that has only tombstones takes them to its new replicas', async () => {
  const ring = await startRing(2, { nodes: 5 });
  const { world } = ring;
  const ask = ring.pipeline('n1');
  const keys = Array.from({ length: 20 }, (_, n) => `k${n}`);
  await ask('SELECT 1', ...keys.map((key) => `SET ${key} v`), ...keys.map((key) => `DEL ${key}`));
  await world.pass(100);
  let wasStaged = false;
  ring.node('n2').ring.onChange((topology) => (wasStaged ||= hasShardingLayoutStagingClass(topology)));
  await world.settle(databasesAt(ring, 'n1').setLayout([1], 'sharded'));
  assert.deepEqual([wasStaged, failedAttempts(ring), shardingLayoutOf(world.topology, 1)], [true, 0, 'sharded']);
});

test('a database that gets its first keys just before the pause is moved like any other', async () => {
  const ring = await startRing(20, { nodes: 5 });
  const { world } = ring;
  await world.settle(databasesAt(ring, 'n1').changeLayout([1], 'sharded', 0));
  await world.until(() => pendingShardingLayoutSwitchOf(ring.node('n1').ring.topology) !== undefined, { stepMs: 1 });
  await whileWriting(ring, [{ db: 1, level: 'quorum' }], 1, () => world.pass(10));
  assert.deepEqual([failedAttempts(ring), shardingLayoutOf(world.topology, 1)], [1, 'sharded']);
});

test('an unsharded database is not delayed while another one changes its layout', async () => {
  const ring = await startRing(200);
  // The first command on a connection takes an extra round trip.
  for (const { id } of ring.world.members) await ring.write(id, 'first', 'v', 'strict', { db: 1 });
  const longestMs = await whileWriting(ring, [{ db: 1, level: 'strict' }], 50, async () => {
    for (const layout of ['sharded', 'unsharded'] as const) assert.equal(await change(ring, layout, 9000), 'done');
  });
  // One round trip to the leader, and one to its followers.
  assert.ok(longestMs < 450, `a write took ${longestMs} ms`);
});

test('late copies of hints do not restore the keys of an emptied database after its switch', async () => {
  const ring = await SimRing.start({
    members: [...nodesInDc('a', 6), ...nodesInDc('b', 1)],
    ...TWO_DCS,
    partitionBits: 5,
    partitionsPerMember: 0,
    hasFixedLatency: true,
  });
  const { world } = ring;
  const driver = world.members.find(({ running }) => running.changes.isLeading)?.id ?? '';
  const followersOf = (db: number): string[] =>
    ring.replicas('k', db).filter((id) => ![driver, 'b1', ring.leader('k', db)].includes(id));
  const db = [1, 2, 3, 4, 5, 6].find((one) => followersOf(one).length >= 2) ?? assert.fail();
  const [from = '', to = ''] = followersOf(db);
  const keys = Array.from({ length: 20 }, (_, n) => `key${n}`);
  world.disableRelays();
  const stall = world.network.cutOneWay([ring.sim(from).host], [ring.sim(to).host]);
  await world.settle(Promise.all(keys.map((key) => ring.startWrite(from, key, 'v', 'local_quorum', { db }))));
  await world.pass(20);
  const run = ring.pipeline(driver);
  assert.deepEqual(await run(`SELECT ${db}`, `DEL ${keys.join(' ')}`), ['OK', keys.length]);
  await world.settle(databasesAt(ring, driver).changeLayout([db], 'sharded', 0));
  await world.pass(300);
  stall.heal();
  await world.until(() => shardingLayoutOf(world.topology, db) === 'sharded');
  await world.pass(3000);
  assert.deepEqual(await run(`EXISTS ${keys.join(' ')}`), [0]);
});

test('an embedded write that is aborted during the pause does not run after it', async () => {
  const ring = await startRing(2);
  const { world } = ring;
  delayDrain(ring, 'n2', () => 200);
  await change(ring, 'sharded', 0);
  await world.until(() => ring.node('n1').router.pauseOf(0) !== undefined);
  const abort = new AbortController();
  const check = (): void => abort.signal.throwIfAborted();
  const caller = { leftMs: 5000, mayHaveTakenEffect: false, check, whenInterrupted() {} };
  const server = ring.sim('n1').server?.resp.info ?? assert.fail();
  const host = Object.assign(server, { table: new CommandTable(DATA_COMMANDS), batches: new BatchDurabilityWaiters() });
  const commands = new EmbeddedCommands(host, new DecodingReplyBuffer());
  const ended = Promise.allSettled([commands.ask(['SET', 'k', 'v'], 0, 'quorum', caller)]);
  abort.abort();
  assert.equal(caller.mayHaveTakenEffect, false);
  await world.settle(ended);
  assert.deepEqual(await ring.pipeline('n1')('GET k'), [null]);
});
