/** Deletes and flushes of keys whose only write is an undelivered hint. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { type LateHintScenarioName, LATE_HINT_SEEDS, runLateHintScenario } from '@torc/sim/deletes/late-hint-scenarios';
import { readLocalRecord } from '@torc/sim/cluster/buckets';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { replyText } from '@torc/sim/workloads/list-client';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { SimRing } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';

const SEEDS: Readonly<Record<LateHintScenarioName, readonly number[]>> = {
  'missing keys are deleted before their hints arrive': Array.from({ length: LATE_HINT_SEEDS }, (_, seed) => seed),
  'a small flush precedes the hints of unknown keys': [0, 3, 5],
  'a member that is cut off is asked to flush': [0, 1],
};

for (const [name, seeds] of Object.entries(SEEDS) as [LateHintScenarioName, number[]][]) {
  test(name, async () => {
    for (const seed of seeds) assert.deepEqual(await runLateHintScenario(name, seed, []), [], `seed ${seed}`);
  });
}

/** Opens a connection. The result sends commands, and returns all replies and pushes since its last call. */
function connect({ world }: TransactionRing, member: SimMember): (...commands: string[]) => Promise<string[]> {
  const received: string[] = [];
  const connection = member.connectRaw((reply) => received.push(replyText(reply)));
  return async (...commands) => {
    for (const command of commands) connection.send(encodeRespCommand(command.split(' ')));
    await world.pass(300);
    return received.splice(0);
  };
}

test('deleting a missing key changes nothing for WATCH, tracking, events and key counts', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const [watcher, listener] = [connect(ring, ring.bystander), connect(ring, ring.bystander)];
  const [deleter, tracker] = [connect(ring, ring.followerOf(x)), connect(ring, ring.bystander)];
  const keys = [x, `${x}old`, `${x}far`];
  await deleter(`SET ${x}old 1`, `DEL ${x}old`, 'CONFIG SET notify-keyspace-events KEA');
  await tracker('HELLO 3', 'CLIENT TRACKING ON', ...keys.map((key) => `GET ${key}`));
  await listener('PSUBSCRIBE __key*');
  await watcher(`WATCH ${keys.join(' ')}`);
  const replies = await deleter(`DEL ${x}`, `DEL ${x}`, `GETDEL ${x}old`, `SUNIONSTORE ${x}far ${y}`, 'DBSIZE');
  assert.deepEqual(replies, ['0', '0', 'null', '0', '0']);
  assert.deepEqual([await listener(), await tracker()], [[], []]);
  for (const key of keys) assert.ok(readLocalRecord(ring.leaderOf(x).running.node, { db: 0, key }), key);
  assert.equal((await watcher('MULTI', `INCR ${x}n`, 'EXEC')).at(-1), '1');

  for (const change of [
    [`SET ${x} 1`, `DEL ${x}`, `DEL ${x}`],
    ['MULTI', `SET ${x} 1`, `DEL ${x}`, `DEL ${x}`, 'EXEC'],
    ['MULTI', `INCR ${x}`, `DEL ${x}`, `INCR ${y}`, 'EXEC'],
  ]) {
    await watcher(`WATCH ${x}`);
    await deleter(...change);
    assert.equal((await watcher('MULTI', `INCR ${x}n`, 'EXEC')).at(-1), 'null', change.join('; '));
  }
  assert.ok((await listener()).length > 0 && (await tracker()).length > 0, 'real changes are reported');
});

test('a DEL of a missing key replies 0 even if its leader fails before it answers', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x } = ring.keys;
  const [leader, follower] = [ring.leaderOf(x), ring.followerOf(x)];
  const client = ring.world.members.find((member) => !ring.replicasOf(x).includes(member)) as SimMember;
  const pending = ring.send(client, 'TORC.LEVEL WRITE strict', `DEL ${x}`);
  const isLogged = (): boolean => readLocalRecord(follower.running.node, { db: 0, key: x }) !== undefined;
  await ring.world.scheduler.runUntil(isLogged, 1000);
  leader.crash('process');
  assert.equal(pending.text, undefined);
  assert.equal(await ring.replyOf(pending), '0');
});

test('a flush writes nothing to an empty database while no member holds hints', async () => {
  const ring = await new TransactionRing(1, []).start();
  const written = (): number[] => ring.world.members.map(({ running }) => running.node.engine.publishedRecords);
  await ring.world.pass(1000);
  const before = written();
  assert.equal(await ring.ask(ring.bystander, 'FLUSHALL'), 'OK');
  for (const [at, count] of written().entries()) assert.ok(count - (before[at] as number) < 20);
});

test('with siblings, a hint is concurrent with a DEL and stays, but a flush deletes it', async () => {
  const buckets = DEFAULT_BUCKETS.slice(0, 2).map((bucket) => ({ ...bucket, conflict: 'siblings' as const }));
  const ring = await SimRing.start({ buckets });
  const cut = ring.cutOff('n3');
  await ring.world.pass(3000);
  assert.deepEqual(await ring.pipeline('n3')('SET k old', 'SELECT 1', 'SET k old'), ['OK', 'OK', 'OK']);
  assert.deepEqual(await ring.pipeline('n1')('DEL k', 'SELECT 1', 'FLUSHDB'), [0, 'OK', 'OK']);
  cut.heal();
  await ring.world.pass(5000);
  assert.deepEqual(await ring.pipeline('n1')('EXISTS k', 'DBSIZE', 'SELECT 1', 'EXISTS k'), [1, 1, 'OK', 0]);
});

test('with siblings, a feed names the delete of a missing key, and a late hint still counts as a key', async () => {
  const buckets = DEFAULT_BUCKETS.slice(0, 1).map((bucket) => ({ ...bucket, conflict: 'siblings' as const }));
  const ring = await SimRing.start({ buckets });
  const ask = ring.pipeline('n1');
  const [, cursor] = await ask('TORC.FEED START', 'TORC.FEED CURSOR');
  const cut = ring.cutOff('n3');
  await ring.world.pass(3000);
  assert.deepEqual(await ring.pipeline('n3')('SET j old', 'SET k old'), ['OK', 'OK']);
  assert.deepEqual(await ask('DEL j', 'DEL k other'), [0, 0]);
  assert.match(String(await ask(`TORC.FEED READ ${String(cursor)}`)), /,delete,j,delete,k,delete,other$/);
  cut.heal();
  await ring.world.pass(5000);
  assert.deepEqual(await ask('GET j', 'GET k', 'DBSIZE'), ['old', 'old', 2]);
});

for (const unsharded of [[], [0]]) {
  const layout = unsharded.length === 0 ? 'sharded' : 'unsharded';
  test(`with siblings, DBSIZE counts a key whose newest version is a delete: ${layout}`, async () => {
    const buckets = DEFAULT_BUCKETS.slice(0, 1).map((bucket) => ({ ...bucket, conflict: 'siblings' as const }));
    const ring = await SimRing.start({ buckets, unsharded });
    const ask = ring.pipeline('n1');
    await ask('SET k first', 'SET gone first', 'SET other first');
    const cut = ring.cutOff('n3');
    await ring.world.pass(3000);
    assert.deepEqual(await ring.pipeline('n3')('SET k hinted'), ['OK']);
    await ring.world.pass(100);
    assert.deepEqual(await ask('DEL k', 'DEL gone'), [1, 1]);
    cut.heal();
    await ring.world.pass(5000);
    for (const id of ['n1', 'n2', 'n3']) assert.deepEqual(await ring.pipeline(id)('GET k', 'DBSIZE'), ['hinted', 2]);
    assert.deepEqual((await ask('MULTI', 'SET new 1', 'DBSIZE', 'EXEC')).at(-1), ['OK', 3]);
    assert.deepEqual((await ask('MULTI', 'DEL k', 'DBSIZE', 'EXEC')).at(-1), [1, 2]);
  });
}

test('a forwarded write that became a hint does not run after a later DEL', async () => {
  const ring = await new TransactionRing(1, [], [], { levels: SLOPPY_LEVELS }).start();
  const { x } = ring.keys;
  const [leader, holder] = [ring.leaderOf(x), ring.followerOf(x)];
  const cut = ring.world.network.isolate([holder.host]);
  assert.equal(await ring.ask(holder, `SET ${x} old`), 'OK');
  assert.equal(await ring.ask(leader, `DEL ${x}`), '0');
  cut.heal();
  await ring.world.pass(5000);
  assert.equal(await ring.read(x), 'null');
});

test('the cutoffs of a flush are no keys, and no reason against sharding', async () => {
  const ring = await SimRing.start({ levels: SLOPPY_LEVELS, buckets: DEFAULT_BUCKETS.slice(0, 1), unsharded: [0] });
  await ring.stopNode('n3');
  await ring.world.pass(3000);
  const ask = ring.pipeline('n1');
  assert.deepEqual(await ask('SET k v', 'FLUSHDB', 'DBSIZE', 'KEYS *', 'RANDOMKEY'), ['OK', 'OK', 0, [], null]);
  await ring.world.pass(3000);
  for (const id of ['n1', 'n2']) assert.doesNotMatch(String(await ring.pipeline(id)('TORC.DB LIST')), /UNLINK/);
});

test('a database that holds only cutoffs is sharded at once', async () => {
  const ring = await SimRing.start({
    levels: SLOPPY_LEVELS,
    buckets: DEFAULT_BUCKETS.slice(0, 1),
    unsharded: [0],
    partitionBits: 2,
  });
  const [ask, n1] = [ring.pipeline('n1'), ring.sim('n1')];
  await ask('DEL missing', 'MULTI', 'FLUSHDB', 'EXEC');
  await ring.world.settle(
    callMembershipApi(n1, (growth) => new DatabaseApi(n1.running, growth, n1.clock).changeLayout([0], 'sharded', 0)),
  );
  await ring.world.until(() => shardingLayoutOf(ring.world.topology, 0) === 'sharded', { withinMs: 3000 });
  assert.deepEqual(await ask('KEYS *', 'SET k v', 'DBSIZE'), [[], 'OK', 1]);
});

test('the cutoffs of a flush keep a later write from a lagging member with a slower clock', async () => {
  const ring = await SimRing.start({
    levels: SLOPPY_LEVELS,
    nodes: 4,
    buckets: DEFAULT_BUCKETS.slice(0, 1),
    unsharded: [0],
  });
  const [leader, replicas] = [ring.leader('k') as string, ring.replicas('k')];
  const slow = replicas.find((id) => id !== leader) as string;
  await ring.stopNode(ring.world.members.find(({ id }) => !replicas.includes(id))?.id as string);
  ring.sim(leader).clock.jumpWall(800);
  const others = replicas.filter((id) => id !== slow);
  ring.world.network.slow([slow], others, { latencyFactor: 100, bandwidthFactor: 1 });
  await ring.world.pass(1000);
  const writer = ring.pipeline(slow);
  await writer('TORC.LEVEL WRITE one');
  assert.deepEqual(await ring.pipeline(leader)('FLUSHDB'), ['OK']);
  assert.deepEqual(await writer('SET k new'), ['OK']);
  await ring.world.pass(1000);
  assert.deepEqual(await ring.pipeline(leader)('GET k'), ['new']);
});

test('missing keys can be deleted above maxmemory, and on full disks', async (t) => {
  const ring = await SimRing.start({ levels: SLOPPY_LEVELS, buckets: DEFAULT_BUCKETS.slice(0, 1), unsharded: [0] });
  const ask = ring.pipeline('n1');
  const deletions = ['DEL a b', 'GETDEL c', 'MULTI', 'DEL d', 'EXEC', `EVAL "return redis.call('DEL', KEYS[1])" 1 e`];
  for (const code of ['OOM', 'DISKFULL']) {
    await ask('SET k v', `CONFIG SET maxmemory ${code === 'OOM' ? 1 : 0}`);
    if (code === 'DISKFULL')
      for (const { running } of ring.world.members) t.mock.getter(running.node.engine, 'isFull', () => true);
    await ring.world.pass(1000);
    assert.match(String(await ask('SET other v')), new RegExp(`^-${code}`));
    assert.deepEqual(await ask(...deletions), [0, null, 'OK', 'QUEUED', [0], 0], code);
  }
});

test('older hints undo no MOVE, and a MOVE of a missing key deletes nothing', async () => {
  const ring = await SimRing.start({ levels: SLOPPY_LEVELS, buckets: DEFAULT_BUCKETS.slice(0, 2), unsharded: [0, 1] });
  const cut = ring.cutOff('n3');
  await ring.world.pass(3000);
  await ring.pipeline('n3')('SET k old', 'SET missing old', 'SELECT 1', 'SET k old');
  await ring.world.pass(100);
  const ask = ring.pipeline('n1');
  assert.deepEqual(await ask('SET k new', 'MOVE k 1', 'MOVE missing 1'), ['OK', 1, 0]);
  cut.heal();
  await ring.world.pass(5000);
  assert.deepEqual(await ask('KEYS *', 'SELECT 1', 'MGET k missing'), [['missing'], 'OK', ['new', null]]);
});

test("the cutoffs of a flush keep a later leader's write at one, although its clock is far behind them", async () => {
  const ring = await SimRing.start({ levels: SLOPPY_LEVELS, buckets: DEFAULT_BUCKETS.slice(0, 1), unsharded: [0] });
  const first = ring.leader('k') ?? '';
  ring.sim(first).clock.jumpWall(3_600_000);
  assert.deepEqual((await ring.pipeline(first)('MULTI', 'FLUSHDB', 'EXEC')).at(-1), ['OK']);
  await ring.stopNode(first);
  await ring.world.pass(2000);
  await ring.startNode(first);
  await ring.world.pass(2000);
  const second = ring.leader('k') ?? '';
  assert.notEqual(second, first);
  // An idle leader has no recent quorum, and would not write to its own log.
  await ring.pipeline(second)('TORC.LEVEL READ strict', 'GET k');
  const cut = ring.cutOff(second);
  assert.equal((await ring.pipeline(second)('TORC.LEVEL WRITE one', 'SET k v')).at(-1), 'OK');
  await ring.world.pass(3000);
  // A third term undoes the entry, so only the hint is left.
  assert.deepEqual(await ring.pipeline(first)('INCR other'), [1]);
  cut.heal();
  await ring.world.until(() => ring.node(second).leaders.hintCount === 0);
  assert.deepEqual(await ring.pipeline(first)('GET k'), ['v']);
});
