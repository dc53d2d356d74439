/** Long turns on a simulated ring: a stall warning avoids an election, and a node that dies in one is replaced. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { MAX_STALL_WARNING_DURATION_MS } from '@torc/cluster/failure/stall-warning-tracker';
import { ForwardedCommandRunner } from '@torc/commands/routing/forwarded-command-runner';
import { WriteAdmission } from '@torc/node/store/write-admission';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '@torc/sim/cluster/buckets';
import { underLoad } from '../recovery/ring.ts';

const TURN_MS = 3500;
const VALUE_BYTES = 1_000_000;

/** A short transaction that writes 5 MB. Its last reply counts how often it has run. */
const LARGE_WRITE = [
  ['MULTI'],
  ...[1, 2, 3, 4, 5].map((n) => ['COPY', '{k}source', `{k}${n}`, 'REPLACE']),
  ['INCR', 'k'],
  ['EXEC'],
];
const FIRST_RUN = [...Array<number>(5).fill(1), 1];

const MSET = ['MSET', 'k', 'v', '{k}2', 'v'];

interface Ring {
  readonly cluster: SimRing;
  /** The leader of the key `k`. */
  readonly leader: string;
  readonly followers: readonly [string, string];
  /** The number of terms that have begun since the ring settled. */
  readonly elections: () => number;
  /** Sends commands to a node, and returns the last reply. */
  readonly ask: (id: string, commands: readonly string[][]) => Promise<Reply | undefined>;
}

async function startRing(): Promise<Ring> {
  const shape = {
    members: nodesInDc('a', 3),
    partitionBits: 2,
    engine: { memtableBytes: 16 * 1024 * 1024 },
  };
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'long turns', ...shape });
  const { world } = cluster;
  await world.pass(15_000);
  await cluster.write('a1', '{k}source', 'x'.repeat(VALUE_BYTES), 'quorum');
  await world.pass(500);
  const leader = cluster.leader('k') as string;
  const terms = (): number => world.members.reduce((sum, { member }) => sum + (member?.leaders.counts.terms ?? 0), 0);
  const settledTerms = terms();
  return {
    cluster,
    leader,
    followers: cluster.replicas('k').filter((id) => id !== leader) as [string, string],
    elections: () => terms() - settledTerms,
    ask: async (id, commands) => {
      const connection = cluster.sim(id).connectRaw();
      for (const command of commands) connection.send(encodeRespCommand(command));
      await cluster.world.until(() => connection.received.length === commands.length);
      return connection.received.at(-1);
    },
  };
}

/** Calls `effect` when the leader begins to store the writes of `LARGE_WRITE` for the first time. */
function whenApplying({ mock }: TestContext, effect: () => void): void {
  const withRoom = Reflect.get(WriteAdmission.prototype, 'withRoom');
  const mocked = mock.method(WriteAdmission.prototype, 'withRoom', function (this: WriteAdmission, work: () => void) {
    mocked.mock.restore();
    effect();
    withRoom.call(this, work);
  });
}

/** Blocks a follower when it handles a large append. */
function slowDownFollower({ mock }: TestContext, cluster: SimRing, id: string): { readonly turns: number } {
  const { handlers } = cluster.node(id).peers;
  const deliver = handlers.deliver.bind(handlers);
  const blocked = { turns: 0 };
  mock.method(handlers, 'deliver', (...[from, message]: Parameters<typeof deliver>) => {
    if (message.kind === 'lead' && message.body.length > VALUE_BYTES && blocked.turns === 0) {
      blocked.turns += 1;
      cluster.sim(id).clock.block(TURN_MS);
    }
    return deliver(from, message);
  });
  return blocked;
}

test('a leader that sends a stall warning stays leader, and no command fails or runs twice', async (t) => {
  const { cluster, leader, followers, elections, ask } = await startRing();
  const longestMs = await underLoad(cluster, followers, async () => {
    whenApplying(t, () => cluster.sim(leader).clock.block(TURN_MS));
    assert.deepEqual(await ask(followers[0], LARGE_WRITE), FIRST_RUN);
    await cluster.world.pass(500);
  });
  assert.ok(longestMs >= TURN_MS - 100, `other commands waited for only ${longestMs} ms`);
  assert.equal(elections(), 0);
});

test("a follower that misses the leader's warning of an event-loop stall does not depose the leader", async (t) => {
  const { cluster, leader, followers, elections, ask } = await startRing();
  t.mock.method(cluster.node(followers[0]).peers.busy, 'note', () => {});
  whenApplying(t, () => cluster.sim(leader).clock.block(TURN_MS));
  await ask(followers[0], LARGE_WRITE);
  await cluster.world.pass(TURN_MS);
  assert.equal(elections(), 0);
});

test('a leader does not step down while both followers are stalled applying a large write', async (t) => {
  const { cluster, leader, followers, elections, ask } = await startRing();
  const blocked = followers.map((id) => slowDownFollower(t, cluster, id));
  await underLoad(cluster, [leader], async () => {
    assert.deepEqual(await ask(leader, LARGE_WRITE), FIRST_RUN);
    await cluster.world.pass(500);
  });
  assert.deepEqual(blocked, [{ turns: 1 }, { turns: 1 }]);
  assert.equal(elections(), 0);
});

test('if a leader sends a stall warning and is then isolated, failover waits for the maximum stall time', async () => {
  const { cluster, leader, followers, ask } = await startRing();
  cluster.node(leader).node.warnOfStall(Number.POSITIVE_INFINITY);
  await cluster.world.pass(50);
  cluster.cutOff(leader);
  const beganMs = cluster.world.scheduler.nowMs();
  assert.equal(await ask(followers[0], [['INCR', 'k']]), 1);
  const tookMs = cluster.world.scheduler.nowMs() - beganMs;
  assert.ok(
    tookMs > MAX_STALL_WARNING_DURATION_MS - 100 && tookMs < MAX_STALL_WARNING_DURATION_MS + 1000,
    `${tookMs} ms`,
  );
});

for (const [title, fail] of [
  ['that is killed after it announces a stall', ({ cluster, leader }: Ring) => cluster.sim(leader).crash('process')],
  [
    'that is isolated after its announced stall has ended',
    async ({ cluster, leader }: Ring) => {
      await cluster.world.pass(500);
      cluster.cutOff(leader);
    },
  ],
] as const) {
  test(`a leader ${title} is replaced within a second`, async () => {
    const ring = await startRing();
    const { cluster, leader, followers, ask } = ring;
    cluster.node(leader).node.warnOfStall(Number.POSITIVE_INFINITY);
    await cluster.world.pass(50);
    await fail(ring);
    const beganMs = cluster.world.scheduler.nowMs();
    assert.equal(await ask(followers[0], [['INCR', 'k']]), 1);
    assert.ok(cluster.world.scheduler.nowMs() - beganMs < 1000);
  });
}

test('a leader that is always busy still steps down without a majority', async () => {
  const { cluster, leader } = await startRing();
  const { node } = cluster.node(leader);
  cluster.cutOff(leader);
  void cluster.startWrite(leader, 'k', 'v', 'strict');
  await cluster.world.until(
    () => {
      node.warnOfStall(Number.POSITIVE_INFINITY);
      return cluster.leader('k') !== leader;
    },
    { withinMs: MAX_STALL_WARNING_DURATION_MS + 2000 },
  );
});

/** Makes every MSET lock keys for `ms` before it runs, as a very large one does. Returns how often that work began. */
function runLong({ mock }: TestContext, { cluster, leader }: Ring, ms: number): { readonly starts: number } {
  const run = Reflect.get(ForwardedCommandRunner.prototype, 'run');
  const { keyLocks, scheduler } = cluster.node(leader).node;
  const counts = { starts: 0 };
  mock.method(
    ForwardedCommandRunner.prototype,
    'run',
    function (this: ForwardedCommandRunner, ...args: Parameters<typeof run>) {
      const { 0: body, 4: resumed } = args;
      if (resumed !== undefined || !bytesToText(body).includes('MSET')) return run.apply(this, args);
      counts.starts += 1;
      const lock = keyLocks.open({ partition: args[1] });
      const until = cluster.world.sleep(ms).then(() => lock.close('released'));
      return scheduler.newCommand().wait({ reason: 'long-run', until });
    },
  );
  return counts;
}

for (const level of ['sloppy', 'quorum', 'strict']) {
  test(`a slow MSET at consistency level ${level} runs once, on the leader, even past its timeout`, async (t) => {
    const ring = await startRing();
    const counts = runLong(t, ring, 4000);
    assert.equal(await ring.ask(ring.followers[0], [['TORC.LEVEL', 'WRITE', level], MSET]), 'OK');
    assert.deepEqual(counts, { starts: 1 });
    assert.deepEqual(ring.cluster.storedValues(ring.leader, 'k'), ['v']);
    assert.equal(ring.cluster.node(ring.followers[0]).router.sloppyCommands, 0);
    assert.equal(ring.elections(), 0);
  });
}

test('a long command that is retried after a lost connection is not started a second time', async (t) => {
  const ring = await startRing();
  const { cluster, leader, followers } = ring;
  const counts = runLong(t, ring, 2000);
  const [link] = cluster.node(followers[0]).peers.connectionsTo(cluster.sim(leader).actor);
  assert(link !== undefined);
  cluster.sim(followers[0]).clock.setTimer(300, () => link.close());
  assert.equal(await ring.ask(followers[0], [['TORC.LEVEL', 'WRITE', 'strict'], MSET]), 'OK');
  assert.deepEqual(counts, { starts: 1 });
});

const MEMBERS = 6000;
const UNION = ['ZUNIONSTORE', '{k}out', '2', '{k}a', '{k}a'];
/** With these reads, the work needs more than one slice. */
const READS = Array.from({ length: 300 }, () => ['EXISTS', 'k']);
const UNION_SCRIPT = `for i = 1, ${READS.length} do redis.call('EXISTS', KEYS[3]) end
return {redis.call('ZUNIONSTORE', KEYS[1], 2, KEYS[2], KEYS[2]), redis.call('INCR', KEYS[3])}`;

async function addMembers({ ask, leader }: Ring, key: string): Promise<void> {
  const pairs = Array.from({ length: MEMBERS }, (_, n) => ['1', `m${n}`]).flat();
  assert.equal(await ask(leader, [['ZADD', key, ...pairs]]), MEMBERS);
}

for (const [kind, commands] of [
  ['transaction', [['MULTI'], ...READS, UNION, ['INCR', 'k'], ['EXEC']]],
  ['script', [['EVAL', UNION_SCRIPT, '3', '{k}out', '{k}a', 'k']]],
] satisfies [string, string[][]][]) {
  test(`a forwarded ${kind} runs only once, even if it takes longer than every timeout`, async (t) => {
    const ring = await startRing();
    const { cluster, leader, followers } = ring;
    await addMembers(ring, '{k}a');
    const { engine, keyLocks, runTime } = cluster.node(leader).node;
    const opened = t.mock.method(keyLocks, 'open');
    t.mock.method(runTime, 'spend', () => 'long-run');
    t.mock.method(engine, 'pause', () => cluster.world.sleep(keyLocks.any ? 10_000 : 0));
    const beganMs = cluster.world.scheduler.nowMs();
    const reply = await ring.ask(followers[0], commands);
    assert.deepEqual(Array.isArray(reply) ? reply.slice(-2) : reply, [MEMBERS, 1]);
    assert.ok(cluster.world.scheduler.nowMs() - beganMs >= 10_000);
    assert.equal(opened.mock.callCount(), 1);
    assert.equal(ring.elections(), 0);
  });
}

test('a leader warns its followers of a pause before a large uninterruptible transaction, not a small one', async (t) => {
  const ring = await startRing();
  const { cluster, leader, followers } = ring;
  await addMembers(ring, '{k}a');
  await cluster.world.pass(1000);
  const noted = t.mock.method(cluster.node(followers[0]).peers.busy, 'note');
  const run = async (limit: number): Promise<void> => {
    const reads = Array.from({ length: 3 }, () => ['ZINTERCARD', '2', '{k}a', '{k}a', 'LIMIT', String(limit)]);
    const reply = await ring.ask(leader, [['MULTI'], ['TORC.GET', 'k'], ...reads, ['EXEC']]);
    assert.equal(Array.isArray(reply) ? reply.at(-1) : reply, limit);
    await cluster.world.pass(50);
  };
  await run(200);
  assert.equal(noted.mock.callCount(), 0);
  await run(MEMBERS);
  assert.ok(noted.mock.callCount() > 0);
});

test('a split LCS is answered while a long script is running on the node that received it', async () => {
  const { cluster, followers, ask } = await startRing();
  const [coordinator] = followers;
  const other = Array.from({ length: 20 }, (_, n) => `other${n}`).find((key) => cluster.leader(key) !== coordinator);
  assert(other !== undefined);
  await ask(coordinator, [['MSET', 'k', 'abcd', other, 'xbcx']]);
  cluster.node(coordinator).node.keyLocks.open({ scope: { covers: () => true } });
  assert.equal(
    await ask(coordinator, [
      ['TORC.LEVEL', 'READ', 'sloppy'],
      ['LCS', 'k', other, 'LEN'],
    ]),
    2,
  );
});
