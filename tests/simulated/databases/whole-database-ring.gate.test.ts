/** Commands on all keys of an unsharded database, on a ring. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { FlushMarkWriter } from '@torc/node/store/flush-mark-writer';
import { SimRing } from '@torc/testkit/sim-ring';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { runPipeline, send, SHARDED, textOf, BOTH_LAYOUTS, UNSHARDED } from './two-layouts.ts';

const CLEAR_PREFIX = "for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end return 1";

const KEY_COUNT = 6000;

/** The ring writes no flush marks, as if it had too many partitions, so a flush takes several batches. */
async function filled(t: TestContext): Promise<{ world: ClusterWorld; leader: SimMember; follower: SimMember }> {
  // The engines must hold the tombstones of all keys without refusing writes.
  const engine = { memtableBytes: 2 ** 20, memoryBytes: 2 ** 23, logBytes: 2 ** 22 };
  const { world } = await SimRing.start({ ...BOTH_LAYOUTS, engine });
  t.mock.getter(FlushMarkWriter.prototype, 'isAllowed', () => false);
  const [any] = world.members as [SimMember];
  for (let first = 0; first < KEY_COUNT; first += 500) {
    await runPipeline(
      world,
      any,
      UNSHARDED,
      `MSET ${Array.from({ length: 500 }, (_, n) => `k${first + n} v`).join(' ')}`,
    );
  }
  const { router } = any.running;
  const actor = router.routes.to(router.partitionAt(UNSHARDED, 0) as number);
  const leader = world.members.find((one) => one.actor === actor) as SimMember;
  return { world, leader, follower: world.members.find((one) => one !== leader) as SimMember };
}

function storedBy({ running }: SimMember): number {
  return running.node.engine.valueCount(UNSHARDED);
}

for (const always of [[], ['script-runs-long', 'command-runs-long']]) {
  test(`transactions and scripts can list and flush all keys, ${always.length > 0 ? 'time-sliced' : 'without yielding'}`, async () => {
    const { world } = await SimRing.start({ ...BOTH_LAYOUTS, always });
    for (const member of world.members) {
      const run = (...commands: Parameters<typeof send>[2]): Promise<string[]> =>
        runPipeline(world, member, UNSHARDED, ...commands);
      await run('MSET a1 1 a2 2 b 3');
      const queue = ['SET a3 3', ['EVAL', CLEAR_PREFIX, '0', 'a*'], 'DBSIZE', 'KEYS *', 'RANDOMKEY', 'SCAN 0'];
      assert.equal((await run('MULTI', ...queue, 'EXEC')).at(-1), '[OK 1 1 [b] b [0 [b]]]');
      assert.equal((await run('MULTI', 'FLUSHDB', 'SET c 1', 'KEYS *', 'EXEC')).at(-1), '[OK OK [c]]');
      assert.deepEqual(await run(['EVAL', "return redis.call('FLUSHDB')", '0'], 'DBSIZE'), ['OK', '0']);
      assert.ok(await world.scheduler.runUntil(() => world.members.every((one) => storedBy(one) === 0), 5000));
    }
  });
}

test('a transaction that selects a sharded database cannot list its keys', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1] = world.members as [SimMember];
  const lastOf = async (from: number, to: number): Promise<string> =>
    (await runPipeline(world, n1, from, 'MULTI', `SELECT ${to}`, 'KEYS *', 'EXEC')).at(-1) ?? '';
  assert.match(await lastOf(UNSHARDED, SHARDED), /^EXECABORT/);
  assert.equal(await lastOf(SHARDED, UNSHARDED), '[OK []]');
});

test('a script in an unsharded database may use keys of any slot, also in another database', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1] = world.members as [SimMember];
  const setIn = (db: number): string => `EVAL redis.call('SELECT',${db})return(redis.call('MSET','c',1,'d',1)) 2 a b`;
  const replies = await runPipeline(world, n1, UNSHARDED, setIn(UNSHARDED), setIn(SHARDED));
  assert.deepEqual(replies, ['OK', 'OK']);
  for (const db of [UNSHARDED, SHARDED]) assert.deepEqual(await runPipeline(world, n1, db, 'EXISTS c d'), ['2']);
});

test("KEYS in a forwarded transaction returns only the keys that the user's ACL allows", async (t) => {
  const { world, follower } = await filled(t);
  const login = ['ACL SETUSER few on nopass +@all ~k7', 'AUTH few x'];
  const replies = await runPipeline(world, follower, UNSHARDED, ...login, 'MULTI', 'KEYS *', 'RANDOMKEY', 'EXEC');
  assert.equal(replies.at(-1), '[[k7] k7]');
});

test('DBSIZE in an unsharded database does not scan the keys', async (t) => {
  const { world, follower } = await filled(t);
  const scan = t.mock.method(follower.running.scans, 'page');
  assert.deepEqual(await runPipeline(world, follower, UNSHARDED, 'DBSIZE'), [String(KEY_COUNT)]);
  assert.equal(scan.mock.callCount(), 0);
});

test('readers see all keys or none during FLUSHDB', async (t) => {
  const { world, leader, follower } = await filled(t);
  const flusher = send(follower, UNSHARDED, ['FLUSHDB']);
  assert.ok(await world.scheduler.runUntil(() => storedBy(leader) < KEY_COUNT, 5000));
  assert.ok(storedBy(leader) > KEY_COUNT / 2);
  const reads = ['DBSIZE', `EXISTS ${Array.from({ length: 99 }, (_, n) => `k${n}`).join(' ')}`, 'KEYS *'];
  const readers = world.members.flatMap((member) => reads.map((read) => send(member, UNSHARDED, [read])));
  assert.ok(
    await world.scheduler.runUntil(() => [flusher, ...readers].every((one) => one.received.length > 1), 10_000),
  );
  assert.deepEqual(
    [flusher, ...readers].map(({ received }) => textOf(received[1] ?? null)),
    ['OK', ...world.members.flatMap(() => ['0', '0', '[]'])],
  );
});

test('the next leader finishes a FLUSHDB whose leader has crashed', async (t) => {
  const { world, leader, follower } = await filled(t);
  const flusher = send(follower, UNSHARDED, ['FLUSHDB', 'DBSIZE']);
  assert.ok(await world.scheduler.runUntil(() => storedBy(leader) < KEY_COUNT, 5000));
  leader.crash('process');
  assert.ok(await world.scheduler.runUntil(() => flusher.received.length > 2, 10_000));
  assert.deepEqual(flusher.received.slice(1), ['OK', 0]);
});

test('DBSIZE fails with BUSY while a long script is running in the same database', async () => {
  const { world } = await SimRing.start({ ...BOTH_LAYOUTS, always: ['script-runs-long'] });
  const [n1, n2] = world.members as [SimMember, SimMember];
  send(n1, UNSHARDED, [['EVAL', "while true do redis.call('GET', 'a') end", '0']]);
  await world.pass(100);
  assert.match((await runPipeline(world, n2, UNSHARDED, 'DBSIZE')).join(), /^BUSY/);
});

test('a FLUSHDB whose reply is lost with its leader does not delete later writes', async (t) => {
  const { world, leader, follower } = await filled(t);
  const third = world.members.find((one) => one !== leader && one !== follower) as SimMember;
  const flusher = send(follower, UNSHARDED, ['FLUSHDB']);
  assert.ok(await world.scheduler.runUntil(() => storedBy(leader) < KEY_COUNT, 5000));
  world.network.cutOneWay([leader.host], [follower.host]);
  assert.deepEqual(await runPipeline(world, third, UNSHARDED, 'SET later 1', 'DBSIZE'), ['OK', '1']);
  assert.equal(flusher.received.length, 1);
  leader.crash('process');
  world.network.reset([leader.host]);
  assert.ok(await world.scheduler.runUntil(() => flusher.received.length > 1, 10_000));
  assert.deepEqual(flusher.received.slice(1), ['OK']);
  assert.deepEqual(await runPipeline(world, third, UNSHARDED, 'KEYS *'), ['[later]']);
});
