/** Client-side caching on a simulated standalone node: the cases that the transcripts cannot compare with Redis. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteSpan } from '@torc/collections/pages/span';
import { formatReplyAsOneLine, ReplyTreeReader } from '@torc/testkit/clients/reply-tree';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';
import { encodeCommands } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const OK = '+"OK"';
const NULL = '_""';
const DROP_ALL = '>[$"invalidate" _""]';

function invalidation(...keys: readonly string[]): string {
  return `>[$"invalidate" *[${keys.map((key) => `$"${key}"`).join(' ')}]]`;
}

class Client {
  readonly socket: FakeSocket;
  readonly #world: RespWorld;
  readonly #received: string[] = [];

  constructor(world: RespWorld) {
    const reader = new ReplyTreeReader();
    const onSent = (bytes: Buffer): void => {
      reader.push(bytes);
      for (let reply = reader.next(); reply; reply = reader.next()) this.#received.push(formatReplyAsOneLine(reply));
    };
    this.#world = world;
    this.socket = new FakeSocket({ highWaterMark: 64 * 1024, onSent });
    world.server.accept(this.socket.asSocket());
  }

  /** Sends a pipeline, and returns everything that has arrived since the last call, or arrives within 50 ms. */
  async send(...commands: readonly string[]): Promise<string[]> {
    if (commands.length > 0) this.socket.push(encodeCommands(commands));
    for (let step = 0; step < 2; step += 1) {
      await new Promise(setImmediate);
      await this.#world.scheduler.runFor(25);
    }
    return this.#received.splice(0);
  }
}

async function setUp(options: RespWorldOptions = {}): Promise<{ world: RespWorld; writer: Client }> {
  const world = await RespWorld.open({ ...options, hasLedger: false });
  return { world, writer: new Client(world) };
}

async function track(world: RespWorld, options = ''): Promise<Client> {
  const client = new Client(world);
  assert.equal((await client.send('HELLO 3', `CLIENT TRACKING ON ${options}`.trim()))[1], OK);
  return client;
}

test('writes are hooked only while a client tracks, and for ten seconds after', async () => {
  const { world } = await setUp();
  assert.equal(world.node.keyWrites.has('tracking'), false);
  const client = await track(world);
  await client.send('GET a');
  await world.scheduler.runFor(60_000);
  assert.equal(world.node.keyWrites.has('tracking'), true);
  client.socket.destroy();
  await client.send();
  assert.equal(world.server.info.tracker.keys.keyCount, 0);
  await world.scheduler.runFor(10_000);
  assert.equal(world.node.keyWrites.has('tracking'), false);
});

test('INFO and CLIENT LIST show the tracking clients, their keys and their prefixes', async () => {
  const { world, writer } = await setUp();
  const [first, second] = [await track(world), await track(world)];
  await track(world, 'BCAST PREFIX x PREFIX y REDIRECT 2');
  await first.send('MGET a b');
  await second.send('GET a');
  const [info = '', list = ''] = await writer.send('INFO', 'CLIENT LIST');
  assert.deepEqual(info.match(/tracking_\w+:\d+/g), [
    'tracking_clients:3',
    'tracking_total_keys:2',
    'tracking_total_items:3',
    'tracking_total_prefixes:2',
  ]);
  assert.equal(
    list.match(/(flags|redir)=\S+/g)?.join(),
    'flags=N,redir=-1,flags=t,redir=0,flags=t,redir=0,flags=tB,redir=2',
  );
  await first.send('CLIENT TRACKING OFF');
  assert.match((await writer.send('INFO')).join(), /tracking_total_keys:1\\r\\ntracking_total_items:1/);
});

test('when the table is full, the keys of the client with the most keys are invalidated', async () => {
  const { world, writer } = await setUp({ always: ['small-tracking-table'] });
  const [modest, greedy] = [await track(world), await track(world)];
  await modest.send('GET a');
  const replies = await greedy.send(...Array.from({ length: 40 }, (_, n) => `GET key${n}`));
  assert.deepEqual(
    replies.filter((reply) => reply !== NULL).toSorted(),
    Array.from({ length: 30 }, (_, n) => invalidation(`key${n}`)).toSorted(),
  );
  assert.ok(world.server.info.tracker.keys.bytes <= 4096);
  await writer.send('MSET a 1 key39 1');
  assert.deepEqual(await modest.send(), [invalidation('a')]);
  assert.deepEqual(await greedy.send(), [invalidation('key39')]);
});

test('the keys that a command reads beyond its limit are invalidated after the reply', async () => {
  const { world } = await setUp();
  const client = await track(world);
  const replies = await client.send(`EXISTS ${Array.from({ length: 65_537 }, (_, n) => n).join(' ')}`);
  await world.scheduler.runFor(5000);
  assert.deepEqual([...replies, ...(await client.send())].slice(0, 3), [':"0"', invalidation('65536')]);
});

test('a reset names each key in its own message, over several turns, and a change meanwhile is not delayed', async () => {
  const { world } = await setUp();
  const client = await track(world);
  const keys = Array.from({ length: 3000 }, (_, n) => `key${n}`);
  await client.send(`EXISTS ${keys.join(' ')} z`);
  await world.scheduler.runFor(1000);
  await client.send();
  const { tracker } = world.server.info;
  tracker.reset('leader');
  const firstCount = tracker.counts.invalidatedKeys;
  assert.ok(firstCount <= 2048, `${firstCount} keys were sent in one turn`);
  tracker.changed(0, ByteSpan.of(Buffer.from('z')), 0);
  const expected = keys.toSpliced(firstCount, 0, 'z').map((key) => invalidation(key));
  const received = await client.send();
  assert.equal(received.length, expected.length);
  for (const [at, message] of received.entries()) assert.equal(message, expected[at]);
  assert.equal(tracker.keys.keyCount, 0);
});

test('a reset names the keys to the RESP2 subscriber of a redirect', async () => {
  const { world, writer: subscriber } = await setUp();
  await subscriber.send('SUBSCRIBE __redis__:invalidate');
  await new Client(world).send('CLIENT TRACKING ON REDIRECT 1', 'GET a');
  world.node.keyChanges.reset('link');
  assert.deepEqual(await subscriber.send(), ['*[$"message" $"__redis__:invalidate" *[$"a"]]']);
});

test('with BCAST, a reset names the unchanged keys that the connection has read, and adds a null', async () => {
  const { world } = await setUp();
  const client = await track(world, 'BCAST PREFIX a');
  await client.send('MGET a1 a2 b', 'SET a2 1');
  world.node.keyChanges.reset('leader');
  assert.deepEqual(await client.send(), [invalidation('a1'), DROP_ALL]);
});

test('a blocked client gets its invalidations, and one for the key that it waits for follows the reply', async () => {
  const { world, writer } = await setUp();
  const client = await track(world);
  assert.deepEqual(await client.send('GET a', 'XREAD BLOCK 0 STREAMS s $'), [NULL]);
  await writer.send('SET a 1');
  assert.deepEqual(await client.send(), [invalidation('a')]);
  await writer.send('XADD s 1-1 f v');
  const [reply = '', ...rest] = await client.send();
  assert.match(reply, /1-1/);
  assert.deepEqual(rest, [invalidation('s')]);
});

test('an invalidation that waits too long for a reply is sent ahead, and again after it', async () => {
  const { world, writer } = await setUp();
  const client = await track(world);
  await client.send('XLEN s', 'XREAD BLOCK 1000 STREAMS s 9-9');
  await writer.send('XADD s 1-1 f v');
  assert.deepEqual(await client.send(), []);
  await world.scheduler.runFor(200);
  assert.deepEqual(await client.send(), [invalidation('s')]);
  await world.scheduler.runFor(1000);
  assert.deepEqual(await client.send(), [NULL, invalidation('s')]);
});

test('invalidations survive when a full disk replaces the replies around them with errors', async () => {
  const { world } = await setUp();
  const client = await track(world);
  await client.send('GET a');
  // Enough room for the writes to be admitted, but not for their commit.
  world.fill(10_000);
  const received = await client.send('SET a 1', `SET b ${'x'.repeat(20_000)}`);
  assert.equal(world.node.engine.refusedBatches, 1);
  assert.match(received[0] ?? '', /DISKFULL/);
  assert.deepEqual(received.slice(2), [invalidation('a')]);
});

test('the eviction of a string or a paged collection invalidates its key', async () => {
  const { world, writer } = await setUp();
  const client = await track(world);
  await writer.send('SET string 1', `RPUSH list ${`${'x'.repeat(1000)} `.repeat(100).trim()}`);
  await client.send('EXISTS string list');
  await writer.send('CONFIG SET maxmemory 1 maxmemory-policy allkeys-random');
  await world.scheduler.runFor(5000);
  assert.deepEqual((await client.send()).toSorted(), [invalidation('list'), invalidation('string')]);
  assert.deepEqual(await writer.send('DBSIZE'), [':"0"']);
});

test('SWAPDB and RESTORE invalidate their keys', async () => {
  const { world, writer } = await setUp();
  const client = await track(world);
  await writer.send('SET a 1');
  await client.send('MGET a b');
  await writer.send('SWAPDB 0 1');
  assert.deepEqual(await client.send(), [invalidation('a')]);
  writer.socket.push(Buffer.from('RESTORE b 0 "\\x00\\x05hello\\n\\x00cr\\xdfve4 \\n"\r\n'));
  assert.deepEqual(await client.send(), [invalidation('b')]);
});

test('a compaction leaves expired values to the sweep, which invalidates them', async () => {
  const { world, writer } = await setUp();
  await writer.send('SET a 1 PX 100000');
  await world.scheduler.settle(world.node.flush());
  const client = await track(world);
  await client.send('GET a');
  world.clock.jumpWall(200_000);
  await writer.send('TORC.COMPACT');
  await world.scheduler.runFor(2000);
  assert.deepEqual(await client.send(), [invalidation('a')]);
});

test('a read that finds a key expired invalidates it, without waiting for the sweep', async () => {
  const { world, writer } = await setUp();
  await writer.send('SET a 1 PX 100000');
  const client = await track(world);
  await client.send('GET a');
  world.clock.jumpWall(200_000);
  assert.deepEqual(await writer.send('EXISTS a'), [':"0"']);
  assert.deepEqual(await client.send(), [invalidation('a')]);
});

test('the reads of a script that runs in a worker are tracked', async () => {
  const { world, writer } = await setUp({ always: ['script-runs-long'] });
  const client = await track(world);
  assert.deepEqual(await client.send("EVAL return(redis.call('GET','a')) 0"), [NULL]);
  await writer.send('SET a 1');
  assert.deepEqual(await client.send(), [invalidation('a')]);
});

test('with NOLOOP, a key stays tracked after the client has written it', async () => {
  const { world, writer } = await setUp();
  const client = await track(world, 'NOLOOP');
  assert.deepEqual(await client.send('GET a', 'SET a 1'), [NULL, OK]);
  await writer.send('SET a 2');
  assert.deepEqual(await client.send(), [invalidation('a')]);
});

test('tracking that is turned on inside a transaction invalidates the reads of that transaction', async () => {
  const client = new Client((await setUp()).world);
  const received = await client.send('HELLO 3', 'MULTI', 'CLIENT TRACKING ON', 'GET a', 'EXEC');
  assert.deepEqual(received.slice(-2), [`*[${OK} ${NULL}]`, invalidation('a')]);
});

test('BCAST names only the keys that the user may read, and resets when the permissions change', async () => {
  const { world, writer } = await setUp();
  await writer.send('ACL SETUSER app on nopass ~app:* +@all');
  const client = new Client(world);
  await client.send('HELLO 3 AUTH app x', 'CLIENT TRACKING ON BCAST');
  await writer.send('MSET app:1 x secret x');
  assert.deepEqual(await client.send(), [invalidation('app:1')]);
  await client.send('GET app:1');
  await writer.send('ACL SETUSER app resetkeys', 'SET app:1 y');
  assert.deepEqual(await client.send(), [invalidation('app:1'), DROP_ALL]);
});

test("a redirect to another user's connection needs the permission to kill it", async () => {
  const { world, writer } = await setUp();
  await writer.send('ACL SETUSER app on nopass ~* +@all -@admin');
  const [, other, own] = await new Client(world).send(
    'AUTH app x',
    'CLIENT TRACKING ON REDIRECT 1',
    'CLIENT TRACKING ON REDIRECT 2',
  );
  assert.match(other ?? '', /NOPERM/);
  assert.equal(own, OK);
  assert.deepEqual(await writer.send('CLIENT TRACKING ON REDIRECT 2'), [OK]);
});

test('the number and size of prefixes are limited', async () => {
  const { writer } = await setUp();
  const many = Array.from({ length: 257 }, (_, n) => `PREFIX ${n}:`).join(' ');
  for (const prefixes of [many, `PREFIX ${'x'.repeat(1025)}`]) {
    assert.match((await writer.send(`CLIENT TRACKING ON BCAST ${prefixes}`)).join(), /at most 256 prefixes/);
  }
});

test('a client that does not read its invalidations is disconnected', async () => {
  const { world } = await setUp();
  const client = await track(world, 'BCAST');
  const key = { bytes: new Uint8Array(60_000), start: 0, end: 60_000 };
  client.socket.stall();
  for (let n = 0; n < 700 && !client.socket.destroyed; n += 1) {
    world.server.info.tracker.changed(0, key, 0);
    world.server.info.tracker.prefixes.send();
  }
  await client.send();
  assert.deepEqual(
    world.cuts.map(({ why }) => why),
    ['not-reading'],
  );
  assert.equal(world.server.info.tracker.clientCount, 0);
  assert.equal(world.server.inboxes.bytes, 0);
});

test('when the schedule of field expiries is full, an expiry that did not fit causes a reset', async () => {
  const { world } = await setUp();
  const client = await track(world);
  await client.send('GET a');
  const { keyChanges } = world.node;
  const name = ByteSpan.of(new Uint8Array(60_000));
  for (let db = 0; db < 200; db += 1)
    keyChanges.fieldExpiries.add(db, name, world.node.wallMs() + (db < 199 ? 9000 : 1000));
  await world.scheduler.runFor(500);
  assert.deepEqual(await client.send(), []);
  await world.scheduler.runFor(1000);
  assert.deepEqual(await client.send(), [invalidation('a')]);
});

test('the expiry of a field is reported to a client that has only written its hash', async () => {
  const { world } = await setUp();
  const client = await track(world, 'NOLOOP');
  await client.send('HSET h f v g w', 'HGET h f', 'HPEXPIRE h 500 FIELDS 1 f');
  await world.scheduler.runFor(1000);
  assert.deepEqual(await client.send(), [invalidation('h')]);
});

test('the expiry of a field is broadcast if its hash was read with HGETEX', async () => {
  const { world, writer } = await setUp();
  await writer.send('HSET h f v g w', 'HPEXPIRE h 500 FIELDS 1 f');
  const client = await track(world, 'BCAST');
  await client.send('HGETEX h FIELDS 1 f');
  await world.scheduler.runFor(1000);
  assert.deepEqual(await client.send(), [invalidation('h')]);
});

test('a reader is told of a broken redirect, however the target has ended', async (t) => {
  const endings: Record<string, (target: Client, world: RespWorld) => Promise<unknown>> = {
    QUIT: (target) => target.send('QUIT'),
    'killing itself': (target) => target.send('CLIENT KILL ID 2 SKIPME no'),
    'a half close with unread replies': async (target) => {
      target.socket.stall();
      await target.send('PING');
      target.socket.push(null);
      await target.send();
    },
    'the idle timeout': async (target, world) => {
      await target.send('CONFIG SET timeout 1');
      await world.scheduler.runFor(3000);
    },
    'the output limit': async (target, world) => {
      await target.send('SUBSCRIBE large');
      target.socket.stall();
      const message = { kind: 'channel', channel: Buffer.from('large'), payload: new Uint8Array(2 ** 20) } as const;
      for (let n = 0; n < 40; n += 1) world.node.broker.publish(message);
      await target.send();
    },
  };
  for (const [name, end] of Object.entries(endings)) {
    await t.test(name, async () => {
      const { world } = await setUp();
      const target = new Client(world);
      await target.send('HELLO 3');
      const readers = [await track(world, 'REDIRECT 2'), await track(world, 'REDIRECT 2 BCAST')];
      // Subscribers are exempt from the idle timeout.
      for (const reader of readers) await reader.send('GET a', 'SUBSCRIBE other');
      await end(target, world);
      await new Client(world).send('SET a 1');
      for (const reader of readers) assert.deepEqual(await reader.send(), ['>[$"tracking-redir-broken" :"2"]']);
    });
  }
});
