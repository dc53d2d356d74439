/** Commands that use two databases, in each combination of layouts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { isUnsharded } from '@torc/ring/request';
import { SimRing } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { checkStoredCollections } from '@torc/sim/cluster/collections/stored-trees';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { TransactionRing, UNSHARDED_DB } from '@torc/sim/workloads/transaction-ring';

function start(unsharded: readonly number[], always: readonly string[] = []) {
  return SimRing.start({ unsharded, always, partitionBits: 2, buckets: DEFAULT_BUCKETS.slice(0, 2) });
}

for (const unsharded of [[0, 1], [1], [0], []]) {
  test(`MOVE, COPY, MULTI and scripts use two databases, of which [${unsharded.join()}] are unsharded`, async () => {
    const ring = await start(unsharded);
    const [first, second] = [ring.pipeline('n1'), ring.pipeline('n2')];
    const elements = Array.from({ length: 3000 }, (_, n) => `element${n}`).join(' ');
    await second('SELECT 1');
    // In an unsharded database, the renamed list keeps its pages in another slot.
    await first(`RPUSH old ${elements}`, 'RENAME old list', 'SET text v EX 1000');
    assert.deepEqual(
      await first('COPY list copy DB 1', 'COPY list copy DB 1', 'MOVE text 1', 'EXISTS text'),
      [1, 0, 1, 0],
    );
    assert.deepEqual(await second('LRANGE copy 0 -1', 'GET text', 'TTL text'), [elements.split(' '), 'v', 1000]);
    const both = await first('MULTI', 'LSET list 1500 x', 'INCR n', 'SELECT 1', 'INCRBY n 5', 'SELECT 0', 'EXEC');
    assert.deepEqual(both.at(-1), ['OK', 1, 'OK', 5, 'OK']);
    const script =
      "redis.call('SELECT', 1) redis.call('SET', 'm', redis.call('GET', 'n')) return redis.call('KEYS', 'm')";
    assert.deepEqual(await first(`EVAL "${script}" 1 n`, 'LINDEX list 1500', 'EXISTS m'), [['m'], 'x', 0]);

    await first('WATCH n');
    await second('MOVE m 0', 'SELECT 0', 'INCR n');
    assert.equal((await first('MULTI', 'SELECT 1', 'INCR n', 'SELECT 0', 'EXEC')).at(-1), null);
    assert.deepEqual(await first('MOVE list 1', 'GET m'), [1, '5']);
    assert.deepEqual(await checkStoredCollections(ring.world), []);
  });
}

test('a transaction on two databases cannot use all keys of one', async () => {
  const pipeline = (await start([0, 1])).pipeline('n1');
  const script = `EVAL "redis.call('SELECT', 1) redis.call('INCR', 'n')" 0`;
  for (const commands of [['SELECT 1', 'INCR n', 'SELECT 0'], [script]]) {
    assert.match(String((await pipeline('MULTI', 'KEYS *', ...commands, 'EXEC')).at(-1)), /CROSSSLOT/);
  }
  assert.deepEqual(await pipeline('SELECT 1', 'EXISTS n'), ['OK', 0]);
});

test('commands from another database continue while their second database changes its layout', async () => {
  const ring = await start([0, 1]);
  const pipeline = ring.pipeline('n2');
  const member = ring.sim('n1');
  let count = 0;
  for (const layout of ['sharded', 'unsharded'] as const) {
    let result: unknown;
    void callMembershipApi(member, (growth) =>
      new DatabaseApi(member.running, growth, member.clock).changeLayout([1], layout, 20_000),
    ).then((answer) => (result = answer));
    while (result === undefined) {
      count += 1;
      const replies = await pipeline('MULTI', 'INCR a', 'SELECT 1', 'INCR b', 'INCR c', 'SELECT 0', 'EXEC');
      assert.deepEqual(replies.at(-1), [count, 'OK', count, count, 'OK']);
    }
    assert.equal(result, 'done');
  }
  assert.ok(ring.probe.counts.has('transaction: waits for a layout change'));
});

/** The key has left database 0, and exists only in an intent. */
async function startWithPendingMove(always: readonly string[] = []) {
  const ring = await new TransactionRing(1, [], always).start();
  await ring.ask(ring.bystander, 'SET moved v');
  ring.hold('resolve', UNSHARDED_DB);
  await ring.begin(ring.bystander, `MOVE moved ${UNSHARDED_DB}`);
  assert.equal(await ring.read('moved'), 'null');
  return ring;
}

test('commands on all keys in a transaction wait for an intent in their database', async () => {
  const ring = await startWithPendingMove();
  const listing = await ring.begin(ring.bystander, 'SELECT 1', 'MULTI', 'KEYS *', 'FLUSHDB', 'DBSIZE', 'EXEC');
  await ring.release();
  assert.equal(await ring.replyOf(listing), 'moved OK 0');
  assert.equal(await ring.ask(ring.bystander, 'SELECT 1', 'EXISTS moved'), '0');
});

test('DBSIZE waits for an intent without ending the locks of other commands', async () => {
  const ring = await startWithPendingMove();
  const { bystander, keys } = ring;
  const script = "redis.call('SELECT', 1) redis.call('GET', 'n') while true do end";
  const running = await ring.begin(bystander, ['EVAL', script, '1', keys.x]);
  const count = await ring.begin(bystander, 'SELECT 1', 'DBSIZE');
  await ring.release();
  assert.equal(count.text, '1');
  assert.equal(running.text, undefined);
  assert.equal(ring.leaderOf(keys.x).running.transactions.counts.conflicts, 0);
});

test('FLUSHDB fails while an intent in its database is in doubt', async () => {
  const ring = await startWithPendingMove();
  assert.match(await ring.ask(ring.bystander, 'SELECT 1', 'FLUSHDB'), /^UNAVAILABLE .* in doubt/);
});

test('commands from another database do not restart a long run on all keys', async () => {
  const ring = await start([0, 1], ['tiny-slices', 'command-runs-long']);
  const pipeline = ring.pipeline('n3');
  const names = Array.from({ length: 12 }, (_, n) => `k${n}`);
  await pipeline(...names.map((name) => `SET ${name} v`), 'COPY k0 k0 DB 1', 'SELECT 1');
  await pipeline(`MSET ${Array.from({ length: 600 }, (_, n) => `other${n} v`).join(' ')}`);
  for (const name of names) {
    const copy = (): void => connection.send(encodeRespCommand(['COPY', name, name, 'DB', '1', 'REPLACE']));
    const connection = ring.sim('n2').connectRaw(copy);
    copy();
  }
  await ring.world.pass(20);
  assert.deepEqual((await pipeline('MULTI', 'KEYS other0', 'EXEC')).at(-1), [['other0']]);
  assert.equal(ring.probe.counts.get('script: runs in a worker'), 1);
});

test('a read-only long run waits for an older lock', async () => {
  const ring = await new TransactionRing(1, [], ['tiny-slices', 'command-runs-long']).start();
  const { bystander, keys } = ring;
  await ring.ask(bystander, 'SELECT 1', `MSET ${Array.from({ length: 600 }, (_, n) => `other${n} v`).join(' ')}`);
  await ring.ask(bystander, `SET ${keys.y} v`);
  ring.hold('prepare', UNSHARDED_DB);
  const move = await ring.begin(bystander, `MOVE ${keys.y} 1`);
  const listing = await ring.begin(bystander, 'SELECT 1', 'MULTI', 'KEYS other0', 'EXEC');
  await ring.release();
  assert.deepEqual([await ring.replyOf(move), await ring.replyOf(listing)], ['1', 'other0']);
  assert.equal(ring.leaderOf(keys.y).running.transactions.counts.conflicts, 0);
});

test('a long script on other keys runs while an intent in its database is in doubt', async () => {
  const ring = await startWithPendingMove(['script-runs-long']);
  const script = (key: string) => ['EVAL', "return redis.call('INCR', KEYS[1])", '1', key];
  assert.equal(await ring.ask(ring.bystander, 'SELECT 1', script('n')), '1');
  assert.match(await ring.ask(ring.bystander, 'SELECT 1', script('moved')), /^UNAVAILABLE/);
});

test('a layout change succeeds at its first attempt if a command commits while it drains', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { bystander, keys } = ring;
  await ring.ask(bystander, 'SELECT 1', `SET ${keys.x} v`);
  ring.hold('prepare', keys.x);
  const move = await ring.begin(bystander, 'SELECT 1', `MOVE ${keys.x} 0`);
  void callMembershipApi(bystander, (growth) =>
    new DatabaseApi(bystander.running, growth, bystander.clock).changeLayout([1], 'sharded', 20_000),
  );
  const { leaders } = bystander.running;
  while (leaders.partitions.attempt === undefined) await ring.world.pass(1);
  await ring.world.pass(10);
  await ring.release();
  assert.equal(move.text, '1');
  assert.equal(isUnsharded(leaders.partitions.at(1, 0) as number), false);
});
