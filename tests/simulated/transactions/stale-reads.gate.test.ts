/** EXEC must not commit if a read after WATCH has missed a write, whichever level and path served that read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { readLocalRecord } from '@torc/sim/cluster/buckets';
import {
  nodesInDc,
  type Pipeline,
  type PlainReply,
  SIBLINGS_DB,
  SimRing,
  type SimRingOptions,
  TINY_SHARDED,
} from '@torc/testkit/sim-ring';

const LAYOUTS = { unsharded: {}, sharded: { unsharded: [], partitionBits: 2 } } satisfies Record<
  string,
  SimRingOptions
>;
const REPLICA_READ_MODES = ['TORC.LEVEL READ one', 'TORC.LEVEL READ 1', 'TORC.LEVEL READ local_one', 'READONLY'];
const RECOVERY_MS = 5000;

/** Reads that need no leader. In a sharded database, `a` and `b` are in different partitions. */
const STRING_READS = [
  'GET a',
  'MGET a b',
  'EXISTS a b',
  'TTL a',
  'TYPE a',
  'STRLEN a',
  'LCS a b',
  'TORC.GET a',
  'TORC.GET a LEVEL one',
  'GET b',
];
const LEADER_READS = ['HGET {a}hash f', 'EVAL_RO "return 1" 1 a', 'KEYS *', 'SCAN 0', 'DBSIZE', 'RANDOMKEY'];

async function startRing(options: SimRingOptions = {}): Promise<{ ring: SimRing; leader: string; follower: string }> {
  const ring = await SimRing.start({ hasFixedLatency: true, levels: SLOPPY_LEVELS, ...options });
  const leader = ring.leader('a') as string;
  await ring.pipeline(leader)('TORC.LEVEL WRITE all', 'MSET a 100 b 100', 'HSET {a}hash f 100');
  return { ring, leader, follower: ring.replicas('a').findLast((id) => id !== leader) as string };
}

async function exec(client: Pipeline, ...commands: readonly string[]): Promise<PlainReply | undefined> {
  return (await client('MULTI', ...commands, 'EXEC')).at(-1);
}

async function whileCutOff(ring: SimRing, id: string, work: () => Promise<unknown>): Promise<void> {
  const cut = ring.cutOff(id);
  await work();
  cut.heal();
  await ring.world.pass(RECOVERY_MS);
}

for (const [layout, options] of Object.entries(LAYOUTS)) {
  test(`${layout}: EXEC returns nil after any read that was served without the leader`, async () => {
    const { ring, follower } = await startRing(options);
    const transactions = [['SET {a}out 1'], ['GET a'], [], ['INCR out', 'SELECT 1', 'INCR out', 'SELECT 0']];
    const cases = ['PING', ...REPLICA_READ_MODES].flatMap((mode) =>
      STRING_READS.map((read) => ({ mode, read, client: ring.pipeline(follower) })),
    );
    for (const { client, mode } of cases) await client(mode, 'WATCH a');
    await whileCutOff(ring, follower, async () => {
      for (const { client, read } of cases) assert.doesNotMatch(String(await client(read)), /^-[A-Z]/, read);
    });
    for (const [at, { client, mode, read }] of cases.entries()) {
      const commands = transactions[at % transactions.length] as string[];
      // A further WATCH and a current read do not make up for the stale one.
      await client('WATCH a', read);
      assert.equal(await exec(client, ...commands), null, `${mode}, ${read}`);
      await client('WATCH a', read);
      assert.ok(Array.isArray(await exec(client, ...commands)), `the retry of ${mode}, ${read}`);
    }
  });

  test(`${layout}: after WATCH, scans and reads of collections need the leader at level one`, async () => {
    const { ring, follower } = await startRing(options);
    const client = ring.pipeline(follower);
    await client('TORC.LEVEL READ one', 'WATCH a');
    ring.cutOff(follower);
    for (const read of LEADER_READS) assert.match(String(await client(read)), /^-(UNAVAILABLE|TIMEOUT)/, read);
    assert.deepEqual(await client('UNWATCH', 'HGET {a}hash f'), ['OK', '100']);
  });
}

test('a follower that has missed a write serves neither WATCH nor the reads after it', async () => {
  const { ring, leader, follower } = await startRing({
    members: [...nodesInDc('east', 2), ...nodesInDc('west', 1)],
    partitionBits: 2,
  });
  for (const mode of [...REPLICA_READ_MODES, 'TORC.LEVEL READ local_quorum']) {
    const client = ring.pipeline(follower);
    await client(mode);
    const cut = ring.cutOff(follower);
    const [balance, field] = await ring.pipeline(leader)('INCRBY a 50', 'HINCRBY {a}hash f 50');
    ring.sim(follower).clock.setTimer(20, () => cut.heal());
    assert.deepEqual(await client('WATCH a', 'GET a', 'HGET {a}hash f'), ['OK', String(balance), String(field)], mode);
    assert.deepEqual(await exec(client, 'SET a 90'), ['OK'], mode);
  }
});

test('a read of a hint that then loses to a later write fails EXEC', async () => {
  const { ring, leader, follower } = await startRing();
  const client = ring.pipeline(follower);
  await client('WATCH a');
  await whileCutOff(ring, follower, async () => {
    assert.deepEqual(await client('SET b hinted', 'GET b'), ['OK', 'hinted']);
    await ring.world.pass(RECOVERY_MS);
    await ring.pipeline(leader)('SET b later');
  });
  assert.equal(await exec(client, 'SET a hinted'), null);
});

test('a read at a deposed leader fails EXEC, unless the client has started again', async () => {
  const { ring, leader } = await startRing();
  const endings = [['PING'], ['UNWATCH'], ['MULTI', 'DISCARD'], ['RESET']];
  const cases = endings.map((ending) => ({ ending, client: ring.pipeline(leader) }));
  for (const { client } of cases) await client('WATCH a');
  await whileCutOff(ring, leader, async () => {
    await ring.world.pass(RECOVERY_MS);
    for (const { client, ending } of cases) assert.equal((await client('GET a', ...ending))[0], '100');
  });
  const replies = [];
  for (const { client } of cases) replies.push(await exec(client, 'SET b 1'));
  assert.deepEqual(replies, [null, ['OK'], ['OK'], ['OK']]);
});

test('after a failed WATCH, EXEC runs only once the key is watched, or the client has started again', async () => {
  const { ring, leader, follower } = await startRing();
  const cases = ['PING', 'WATCH b', 'WATCH a', 'UNWATCH'].map((next) => ({ next, client: ring.pipeline(follower) }));
  await whileCutOff(ring, follower, async () => {
    await ring.pipeline(leader)('INCRBY a 50');
    for (const { client } of cases) assert.match(String(await client('WATCH a', 'GET a')), /^-UNAVAILABLE.*,100$/);
  });
  const replies = [];
  for (const { client, next } of cases) replies.push((await client(next, 'MULTI', 'SET out 1', 'EXEC')).at(-1));
  const discarded = '-EXECABORT Transaction discarded because an earlier WATCH on this connection failed.';
  assert.deepEqual(replies, [discarded, null, ['OK'], ['OK']]);
});

test('at level one, a transaction without a conflict commits at once, also after hinted writes', async () => {
  const { ring, follower } = await startRing(LAYOUTS.sharded);
  const client = ring.pipeline(follower);
  await client('TORC.LEVEL READ one WRITE one');
  for (const read of [...STRING_READS, ...LEADER_READS]) {
    await client('SET a 1', 'WATCH a b', 'SET other 1', read);
    assert.deepEqual(await exec(client, 'INCR a'), [2], read);
  }
});

test('an older sibling that arrives after the read fails EXEC', async () => {
  const ring = await SimRing.start({ buckets: TINY_SHARDED.buckets });
  const [leader, follower] = ring.replicas('cart', SIBLINGS_DB) as [string, string];
  const client = ring.pipeline(leader);
  await whileCutOff(ring, follower, async () => {
    await ring.write(follower, 'cart', 'milk', 'one', { db: SIBLINGS_DB });
    await ring.world.pass(RECOVERY_MS);
    await client(`SELECT ${SIBLINGS_DB}`, 'SET cart eggs', 'WATCH cart', 'TORC.GET cart');
  });
  assert.deepEqual(ring.storedValues(leader, 'cart', SIBLINGS_DB), ['eggs', 'milk']);
  assert.equal(await exec(client, 'SET cart eggs,tea'), null);
  await client('WATCH cart');
  assert.deepEqual(await exec(client, 'SET cart eggs,milk,tea'), ['OK']);
});

test('a hint that wins with the timestamp of the watched version fails EXEC', async () => {
  const { ring, leader } = await startRing(LAYOUTS.sharded);
  const client = ring.pipeline(leader);
  // Of two writes in the same millisecond, that of the node with the higher number wins.
  const [lower, higher] = ['n1', 'n2', 'n3'].filter((id) => id !== leader) as [string, string];
  await whileCutOff(ring, higher, async () => {
    await ring.world.pass(100);
    const writes = [ring.startWrite(lower, 'a', '1', 'one'), ring.startWrite(higher, 'a', '2', 'one')];
    await ring.world.settle(Promise.all(writes));
    await ring.world.pass(100);
    assert.deepEqual(await client('WATCH a', 'GET a'), ['OK', '1']);
  });
  const [winner, loser] = readLocalRecord(ring.node(leader).node, { db: 0, key: 'a' })?.siblings ?? assert.fail();
  assert.equal(winner?.dot.stamp, loser?.dot.stamp);
  assert.equal(await exec(client, 'INCR a', 'INCR b'), null);
  await client('WATCH a');
  assert.deepEqual(await exec(client, 'INCR b', 'INCR a'), [101, 3]);
});
