/** Publish and subscribe on one node with virtual time: waiting for commits, slow subscribers and limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const MIB = 1024 * 1024;
const SLOW_DISK: RespWorldOptions = { always: ['sync-on-the-pool'], disk: { faults: { laterMs: [50, 50] } } };

async function subscribed(world: RespWorld, command = 'PSUBSCRIBE *'): Promise<PlainClient> {
  const client = new PlainClient(world, 64 * 1024);
  client.send(command);
  await world.scheduler.runFor(1);
  client.replies.length = 0;
  return client;
}

function payloads({ replies }: PlainClient): string[] {
  return replies.map((reply) => /([\w.]+)\W*$/.exec(reply.slice(-20))?.[1] ?? '');
}

async function withEvents(options: RespWorldOptions): Promise<RespWorld> {
  const world = await RespWorld.open(options);
  new PlainClient(world).send('CONFIG SET notify-keyspace-events K$', 'SET first write');
  await world.scheduler.runFor(500);
  return world;
}

test('messages and keyspace events are delayed by uncommitted writes of their own client only', async () => {
  const world = await withEvents(SLOW_DISK);
  const subscriber = await subscribed(world);
  const [writer, other] = [new PlainClient(world), new PlainClient(world)];
  writer.send('PUBLISH c before', 'MULTI', 'PUBLISH c inside', 'SET k v', 'EXEC', 'PUBLISH c after');
  other.send('PUBLISH c other');
  await world.scheduler.runFor(20);
  assert.deepEqual(payloads(subscriber), ['before', 'other']);
  await world.scheduler.runFor(500);
  assert.deepEqual(payloads(subscriber), ['before', 'other', 'set', 'inside', 'after']);
});

test('a transaction whose client has gone or wants no replies still publishes', async () => {
  const world = await withEvents(SLOW_DISK);
  const subscriber = await subscribed(world, 'SUBSCRIBE c');
  const writer = new PlainClient(world);
  writer.send('CLIENT REPLY OFF', 'MULTI', 'SET k v', 'PUBLISH c done', 'EXEC');
  await world.scheduler.runFor(20);
  assert.deepEqual(payloads(subscriber), []);
  writer.socket.destroy();
  await world.scheduler.runFor(500);
  assert.deepEqual(payloads(subscriber), ['done']);
});

test('a write that a full disk rejects sends no message and no event', async () => {
  const world = await withEvents({});
  const subscriber = await subscribed(world);
  const writer = new PlainClient(world);
  world.fill(200);
  // The first transaction fails when its batch is written. The second is refused before it runs.
  for (const expected of [/^DISKFULL/, /^EXECABORT/]) {
    writer.send('MULTI', 'PUBLISH c lost', `SET k ${'v'.repeat(5000)}`, 'EXEC');
    await world.scheduler.runFor(20);
    assert.match(writer.replies.at(-1) ?? '', expected);
  }
  writer.send('PUBLISH c later');
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.scheduler.runFor(5000);
  writer.send('SET k v');
  await world.scheduler.runFor(20);
  assert.deepEqual(payloads(subscriber), ['later', 'set']);
});

test('a client that publishes large messages after a write is paused until that write commits', async () => {
  const world = await withEvents(SLOW_DISK);
  const subscriber = await subscribed(world, 'SUBSCRIBE c');
  const writer = new PlainClient(world);
  const before = world.server.info.totalCommands;
  writer.send('SET k v', ...Array.from({ length: 50 }, (_, n) => `PUBLISH c ${'-'.repeat(100_000)}${n}`));
  await world.scheduler.runFor(20);
  assert.ok(world.server.info.totalCommands - before <= 12);
  await world.scheduler.runFor(500);
  assert.deepEqual(
    payloads(subscriber),
    Array.from({ length: 50 }, (_, n) => String(n)),
  );
});

test('a subscriber that pauses gets small and large messages in order, before the reply to UNSUBSCRIBE', async () => {
  const world = await RespWorld.open();
  const subscriber = await subscribed(world, 'SUBSCRIBE c');
  const publisher = new PlainClient(world);
  const sizes = [10, 10, 40_000, 5000, 300_000, 10, 20_000, 20_000];
  subscriber.socket.stall();
  for (let n = 0; n < 64; n += 1) {
    publisher.send(`PUBLISH c ${'-'.repeat(sizes[n % sizes.length] ?? 0)}${n}`);
    await world.scheduler.runFor(1);
    if (n % 20 === 19) subscriber.socket.sip();
  }
  subscriber.send('UNSUBSCRIBE');
  await world.scheduler.runFor(1);
  assert.ok(world.server.inboxes.bytes > MIB);
  subscriber.socket.drain();
  await world.scheduler.runFor(10);
  assert.deepEqual(payloads(subscriber), [...Array.from({ length: 64 }, (_, n) => String(n)), '0']);
  assert.equal(world.server.inboxes.bytes, 0);
});

async function publishMiB(world: RespWorld, channel: string, count: number): Promise<void> {
  const message = { kind: 'channel', channel: Buffer.from(channel), payload: new Uint8Array(MIB - 100) } as const;
  for (let n = 0; n < count; n += 1) {
    world.node.broker.publish({ ...message });
    await world.scheduler.runFor(1);
  }
}

test('a subscriber that does not read is disconnected at a backlog of 32 MiB, or of 8 MiB after a minute', async () => {
  const world = await RespWorld.open();
  const [first, second] = [await subscribed(world, 'SUBSCRIBE a b'), await subscribed(world, 'SUBSCRIBE a')];
  const third = await subscribed(world, 'SUBSCRIBE c');
  for (const { socket } of [first, second, third]) socket.stall();
  await publishMiB(world, 'a', 9);
  assert.equal(Math.round(world.server.inboxes.bytes / MIB), 9);
  await publishMiB(world, 'c', 7);
  await publishMiB(world, 'b', 23);
  assert.equal(world.cuts.length, 0);
  await publishMiB(world, 'b', 1);
  const cut = (): boolean[] => [first, second, third].map(({ socket }) => socket.destroyed);
  assert.deepEqual(cut(), [true, false, false]);
  await world.scheduler.runFor(59_000);
  assert.deepEqual(cut(), [true, false, false]);
  await world.scheduler.runFor(2000);
  assert.deepEqual(cut(), [true, true, false]);
  assert.equal(Math.round(world.server.inboxes.bytes / MIB), 7);
  assert.equal(world.node.broker.subscriptions.size, 1);
});

test('above the total buffer limit, the subscriber that is furthest behind is disconnected', async () => {
  const world = await RespWorld.open();
  const clients: PlainClient[] = [];
  for (const [channel, count] of [
    ['a', 20],
    ['b', 30],
    ['c', 20],
  ] as const) {
    clients.push(await subscribed(world, `SUBSCRIBE ${channel}`));
    clients.at(-1)?.socket.stall();
    await publishMiB(world, channel, count);
  }
  assert.deepEqual(
    clients.map(({ socket }) => socket.destroyed),
    [false, true, false],
  );
});

test('a SUBSCRIBE or PUBLISH that exceeds a size or count limit fails without any effect', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  const long = 'x'.repeat(66_561);
  const many = (count: number, length: number): string =>
    Array.from({ length: count }, (_, n) => String(n).padEnd(length, '-')).join(' ');
  const refusals = [
    [`SUBSCRIBE a ${long}`, /channel name may have at most 66560 bytes/],
    [`PUBLISH ${long} x`, /channel name may have at most 66560 bytes/],
    [`PSUBSCRIBE ${'*'.repeat(1025)}`, /pattern may have at most 1024 bytes/],
    [`PSUBSCRIBE ${many(16_385, 1)}`, /too many patterns/],
    [`SSUBSCRIBE ${many(257, 65_536)}`, /too many subscriptions/],
  ] as const;
  for (const [command, expected] of refusals) {
    client.send(command);
    await world.scheduler.runFor(10);
    assert.match(client.replies.pop() ?? '', expected);
  }
  const { counts, subscriptions } = world.node.broker;
  assert.equal(subscriptions.size + counts.published, 0);
  client.send('MULTI', ...Array.from({ length: 3 }, () => `PUBLISH c ${'x'.repeat(7 * MIB)}`), 'EXEC');
  await world.scheduler.runFor(10);
  assert.match(client.replies.pop() ?? '', /may publish at most 20971520 bytes/);
  assert.equal(counts.published, 0);
});

test('keyspace events beyond 64 MiB from one command are dropped and counted', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  const source = "local k = string.rep('k', 60000) for i = 1, 600 do redis.call('GET', k) end return 1";
  client.send('CONFIG SET notify-keyspace-events KEm', `EVAL ${source.replaceAll(' ', '\t')} 0`);
  await world.scheduler.runUntil(() => client.replies.length === 2, 70_000);
  assert.deepEqual(client.replies, ['OK', '1']);
  const { droppedEvents, published } = world.node.broker.counts;
  assert.deepEqual([published + droppedEvents, Math.round((published * 60_000) / MIB)], [1200, 64]);
});
