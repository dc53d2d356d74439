/** Client-side caching on a simulated ring of three with one partition, one rule at a time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sha1Hex } from '@torc/base/sha1';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { PushReply, type Reply } from '@torc/wire/resp/reply';
import type { ReplyRecordingConnection } from '@torc/sim/cluster/reply-recording-connection';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { replyText } from '@torc/sim/workloads/list-client';

const DROP_ALL = 'invalidate null';

class Client {
  readonly #ring: SimRing;
  readonly #connection: ReplyRecordingConnection;

  constructor(ring: SimRing, member: SimMember) {
    this.#ring = ring;
    this.#connection = member.connectRaw();
  }

  /** Sends a pipeline, and returns everything that has arrived since the last call, or arrives within `forMs`. */
  async send(lines: readonly string[], forMs = 100): Promise<string[]> {
    for (const line of lines) this.#connection.send(encodeRespCommand(line.split(' ')));
    await this.#ring.world.pass(forMs);
    const text = (reply: Reply): string => replyText(reply instanceof PushReply ? reply.items : reply);
    return this.#connection.received.splice(0).map(text);
  }
}

interface Setting {
  readonly ring: SimRing;
  readonly leader: SimMember;
  readonly follower: SimMember;
  /** A tracking client of `follower`. */
  readonly client: Client;
  /** A plain client of the third node. */
  readonly writer: Client;
}

async function setUp(options = '', hasFixedLatency = false): Promise<Setting> {
  const ring = await SimRing.start({ ...TINY_SHARDED, seed: 'tracking', members: nodesInDc('a', 3), hasFixedLatency });
  await ring.world.until(() => ring.leader('k') !== undefined);
  await ring.world.pass(1000);
  const leader = ring.sim(ring.leader('k') as string);
  const [follower, third] = ring.world.members.filter((member) => member !== leader) as [SimMember, SimMember];
  const client = new Client(ring, follower);
  const [, ...replies] = await client.send(['HELLO 3', `CLIENT TRACKING ON ${options}`.trim()]);
  assert.deepEqual(replies, ['OK']);
  return { ring, leader, follower, client, writer: new Client(ring, third) };
}

test('a cache survives on an idle ring, and a write through any node invalidates it', async () => {
  const { ring, leader, client, writer } = await setUp();
  assert.deepEqual(await client.send(['MGET a b'], 20_000), ['null null']);
  await writer.send(['SET a 1']);
  await new Client(ring, leader).send(['SET b 1']);
  assert.deepEqual(await client.send([]), ['invalidate a', 'invalidate b']);
});

test('leaders stop streaming soon after the last tracking client has gone', async () => {
  const { ring, client } = await setUp();
  const hooked = (): number =>
    ring.world.members.filter(({ running }) => running.node.keyWrites.has('tracking')).length;
  assert.equal(hooked(), 3);
  await client.send(['CLIENT TRACKING OFF'], 21_000);
  assert.equal(hooked(), 0);
});

test('an invalidation waits for the pending reads of its key, and for no others', async () => {
  // With a fixed latency, the script's reply cannot overtake the invalidation between the nodes.
  const { client } = await setUp('', true);
  await client.send(['GET b']);
  assert.deepEqual(await client.send(['GET a', 'SET a 1']), ['null', 'OK', 'invalidate a']);
  const script = "EVAL return(redis.call('INCR','b')) 1 {b}other";
  assert.deepEqual(await client.send([script]), ['invalidate b', '1']);
});

test('NOLOOP recognizes forwarded writes, transactions and scripts', async () => {
  const { client, writer } = await setUp('BCAST NOLOOP');
  const own = ['SET a 1', 'MSET {b}1 1 {b}2 1', 'MULTI', 'INCR a', 'EXEC', "EVAL return(redis.call('INCR','a')) 1 a"];
  assert.deepEqual(await client.send(own), ['OK', 'OK', 'OK', 'QUEUED', '2', '3']);
  await writer.send(['SET a 4']);
  assert.deepEqual(await client.send([]), ['invalidate a']);
});

test('with NOLOOP, a read does not overtake a script that writes an undeclared key', async () => {
  const { client, follower } = await setUp('NOLOOP');
  const source = "return(redis.call('INCR','{a}count'))";
  // Only the follower knows the script, so the EVALSHA must be sent to the leader twice.
  follower.server?.resp.info.scripts.add(source, 'eval');
  assert.deepEqual(await client.send([`EVALSHA ${sha1Hex(source)} 1 a`, 'GET {a}count']), ['1', '1']);
});

test('a delivered hint invalidates its key', async () => {
  const { client, writer } = await setUp();
  await client.send(['GET a']);
  await writer.send(['TORC.LEVEL WRITE one', 'SET a 1']);
  assert.deepEqual(await client.send([]), ['invalidate a']);
});

test('a read that the leader has not served is invalidated after its reply', async () => {
  const { client } = await setUp();
  await client.send(['TORC.LEVEL READ one']);
  assert.deepEqual(await client.send(['GET a']), ['null', 'invalidate a']);
  const [reply, ...messages] = await client.send(['MGET a b']);
  assert.deepEqual([reply, ...messages.sort()], ['null null', 'invalidate a', 'invalidate b']);
});

test('FLUSHDB on another node resets every tracking client', async () => {
  const { client, writer } = await setUp();
  await writer.send(['FLUSHDB']);
  assert.deepEqual(await client.send([]), [DROP_ALL]);
});

test('a write of too many keys for one message causes a reset', async () => {
  const { client, writer } = await setUp();
  await client.send(['GET {t}a']);
  const keys = Array.from({ length: 20 }, (_, n) => `{t}${String(n).padEnd(60_000, 'x')} 1`);
  await writer.send([`MSET {t}a 1 ${keys.join(' ')}`], 1000);
  assert.deepEqual(await client.send([]), ['invalidate {t}a']);
});

test('a client is reset when the leader dies, and tracks again under the next one', async () => {
  const { leader, client, writer } = await setUp();
  await client.send(['GET a']);
  leader.crash('process');
  assert.deepEqual(await client.send([], 2000), ['invalidate a']);
  assert.deepEqual(await client.send(['GET a'], 5000), ['null']);
  await writer.send(['SET a 1']);
  assert.deepEqual(await client.send([]), ['invalidate a']);
});

test('a clean restart of another node invalidates the cached keys by name', async () => {
  const { ring, leader, client } = await setUp();
  await client.send(['GET a', "EVAL_RO return(redis.call('GET','{a}b')) 1 a"], 1000);
  await ring.world.settle(leader.stop().then(() => leader.start()));
  assert.deepEqual(await client.send([], 20_000), ['invalidate a', 'invalidate {a}b']);
});

test('a script that is pending during a reset is followed by its declared keys, and a null for any others', async () => {
  const { leader, client } = await setUp();
  leader.crash('process');
  const received = await client.send(['EVAL_RO return(1) 1 a'], 5000);
  assert.deepEqual(received, ['1', 'invalidate a', DROP_ALL]);
});

test('a reset adds a null if the reports of a recent script may be missing', async () => {
  const { follower, client } = await setUp();
  assert.deepEqual(await client.send(['EVAL_RO return(1) 1 a'], 20), ['1']);
  follower.running.node.keyChanges.reset('link');
  assert.deepEqual(await client.send([]), [DROP_ALL]);
});

test('tracking that is turned on inside a forwarded transaction invalidates its reads', async () => {
  const { writer } = await setUp();
  const received = await writer.send(['HELLO 3', 'MULTI', 'CLIENT TRACKING ON', 'GET a', 'EXEC'], 1000);
  assert.deepEqual(received.slice(-2), ['OK null', 'invalidate a']);
});

test('exactly the keys that the leader evicts are invalidated', async () => {
  const { client, writer } = await setUp();
  const keys = Array.from({ length: 40 }, (_, n) => `key${n}`);
  for (const key of keys) assert.deepEqual(await writer.send([`SET ${key} ${'.'.repeat(150)}`], 200), ['OK']);
  const exists = keys.map((key) => `EXISTS ${key}`);
  assert.equal((await client.send(exists, 2000)).length, keys.length);
  assert.deepEqual(await writer.send(['CONFIG SET maxmemory 4kb maxmemory-policy allkeys-random'], 10_000), ['OK']);
  const replies = await writer.send(exists, 2000);
  const expected = keys.filter((_, n) => replies[n] === '0').map((key) => `invalidate ${key}`);
  assert.ok(expected.length > 0 && expected.length < keys.length, `${expected.length} keys were evicted`);
  assert.deepEqual((await client.send([])).toSorted(), expected.toSorted());
});

test('a client whose node is cut off without noticing is reset within two seconds', async () => {
  const { ring, follower, client } = await setUp();
  await client.send(['GET a'], 1000);
  ring.cutOff(follower.id);
  assert.deepEqual(await client.send([], 2000), ['invalidate a']);
});

test('a client of a leader that was deposed without noticing is reset within two seconds', async () => {
  const { ring, leader } = await setUp();
  const client = new Client(ring, leader);
  await client.send(['HELLO 3', 'CLIENT TRACKING ON', 'GET a'], 1000);
  ring.cutOff(leader.id);
  assert.deepEqual(await client.send([], 2000), ['invalidate a']);
});

test('a redirect is broken as soon as its target has sent QUIT, although a forwarded command keeps it open', async () => {
  const { ring, follower, client } = await setUp();
  const target = new Client(ring, follower);
  const [, id] = await target.send(['HELLO 3', 'CLIENT ID']);
  await client.send([`CLIENT TRACKING ON REDIRECT ${id}`, 'GET a']);
  ring.cutOff(follower.id);
  assert.deepEqual(await target.send(['INCR b', 'QUIT'], 10), []);
  follower.running.node.keyChanges.reset('link');
  assert.deepEqual(await client.send([], 10), [`tracking-redir-broken ${id}`]);
});
