/** Large replies are offered to their coordinator, and wait for memory on both nodes without failing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplyReader, replyToText } from '@torc/testkit/clients/reply-reader';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const VALUE = 'v'.repeat(4000);
const BUDGET = { largeBytes: 1000, executionBytes: 8000, outputBytes: 8000, forwardingBytes: 8000 };

interface Setting {
  readonly ring: SimRing;
  readonly leader: string;
  readonly follower: string;
}

async function start(options: SimRingOptions = {}): Promise<Setting> {
  const ring = await SimRing.start({ workMemory: BUDGET, ...options });
  assert.deepEqual(await ring.pipeline('n1')(`SET large ${VALUE}`, 'SET small s'), ['OK', 'OK']);
  const leader = ring.leader('large') as string;
  return { ring, leader, follower: ring.replicas('large').find((id) => id !== leader) as string };
}

/** Sends the commands without advancing time, and returns the list to which the replies are added. */
function send(ring: SimRing, id: string, ...commands: string[]): string[] {
  const reader = new ReplyReader();
  const replies: string[] = [];
  const socket = ring.openSocket(id, (bytes) => {
    reader.push(Buffer.from(bytes));
    for (let reply = reader.next(); reply !== undefined; reply = reader.next()) replies.push(replyToText(reply));
  });
  socket.receive(Buffer.from(commands.map((command) => `${command}\r\n`).join('')));
  return replies;
}

/** Stands in for clients that read slowly. */
function fillOutput(ring: SimRing, id: string): { release(): void } {
  return ring.node(id).node.workMemory.output.hold(BUDGET.outputBytes);
}

function assertNothingHeld(ring: SimRing): void {
  for (const { id, member } of ring.world.members) {
    if (member === undefined) continue;
    const { forwarding, execution, output, waiterCount } = member.node.workMemory;
    assert.deepEqual([id, forwarding.bytes, execution.bytes, output.bytes, waiterCount], [id, 0, 0, 0, 0]);
  }
}

test('while the coordinator has no room, its leader keeps few replies, and no request times out', async () => {
  const { ring, leader, follower } = await start();
  const full = fillOutput(ring, follower);
  const readers = Array.from({ length: 20 }, () => send(ring, follower, 'GET large'));
  await ring.world.pass(20_000);
  assert.deepEqual(readers.flat(), []);
  const { bytes } = ring.node(leader).node.workMemory.execution;
  assert.ok(bytes >= BUDGET.executionBytes && bytes < BUDGET.executionBytes + 2 * VALUE.length, `${bytes} bytes`);
  assert.deepEqual(await ring.pipeline(follower)('GET small', 'INCR counter'), ['s', 1]);
  full.release();
  await ring.world.pass(1000);
  assert.deepEqual(readers.flat(), Array(20).fill(VALUE));
  assert.equal(ring.leader('large'), leader);
  assertNothingHeld(ring);
});

test('replies that wait for slow readers do not delay smaller values, on their own node or at the leader', async () => {
  const { ring, leader, follower } = await start({ workMemory: { ...BUDGET, largeBytes: 100 } });
  const value = 'm'.repeat(200);
  fillOutput(ring, follower);
  const readers = Array.from({ length: 20 }, () => send(ring, follower, 'GET large'));
  await ring.world.pass(100);
  for (const id of [leader, follower]) {
    const replies = send(ring, id, `SET medium ${value}`, 'GET medium');
    await ring.world.pass(100);
    assert.deepEqual(replies, ['OK', value]);
  }
  assert.deepEqual(readers.flat(), []);
});

test('a pipeline keeps its order around a reply that waits', async () => {
  const { ring, follower } = await start();
  const full = fillOutput(ring, follower);
  const replies = send(ring, follower, 'INCR n', 'GET large', 'SET large new', 'GET large', 'INCR n');
  await ring.world.pass(5000);
  full.release();
  await ring.world.pass(1000);
  assert.deepEqual(replies, ['1', VALUE, 'OK', 'new', '2']);
  assertNothingHeld(ring);
});

test('a read whose reply was offered by a leader that has stopped is repeated on the next leader', async () => {
  const { ring, leader, follower } = await start();
  const full = fillOutput(ring, follower);
  const replies = send(ring, follower, 'GET large');
  await ring.world.pass(5000);
  await ring.stopNode(leader);
  await ring.world.pass(2000);
  full.release();
  await ring.world.pass(1000);
  assert.deepEqual(replies, [VALUE]);
  assertNothingHeld(ring);
});

test('a leader frees the replies of a coordinator that is cut off', async () => {
  const { ring, leader, follower } = await start();
  fillOutput(ring, follower);
  for (let n = 0; n < 5; n += 1) send(ring, follower, 'GET large');
  await ring.world.pass(1000);
  ring.cutOff(follower);
  assert.deepEqual(await ring.pipeline(leader)('GET large'), [VALUE]);
  await ring.world.pass(30_000);
  assert.equal(ring.node(leader).node.workMemory.execution.bytes, 0);
});

test('nodes that forward large reads and writes to each other do not deadlock', async () => {
  const ring = await SimRing.start({ workMemory: BUDGET, unsharded: [], partitionBits: 3 });
  const keys = Array.from({ length: 12 }, (_, n) => `k${n}`);
  await ring.pipeline('n1')(...keys.map((key) => `SET ${key} ${VALUE}`), 'GET none', 'GET none');
  const warmUp = Array.from({ length: 12 }, () => 'GET none');
  const commands = [
    ...warmUp,
    ...keys.flatMap((key) => [`GET ${key}`, `GETSET ${key} ${VALUE}`]),
    `MGET ${keys.join(' ')}`,
  ];
  const clients = ['n1', 'n2', 'n3'].flatMap((id) => Array.from({ length: 6 }, () => send(ring, id, ...commands)));
  await ring.world.pass(20_000);
  for (const replies of clients) {
    assert.equal(replies.length, commands.length);
    assert.deepEqual(new Set(replies.slice(warmUp.length, -1)), new Set([VALUE]));
    assert.equal(replies.at(-1)?.split(VALUE).length, keys.length + 1);
  }
  assertNothingHeld(ring);
});

/** Makes a node behave as if its memtable flushes were behind, by the returned object's interval. */
function delayFlushes(ring: SimRing, id: string): { intervalMs: number } {
  const backlog = { intervalMs: 10_000 };
  Object.defineProperty(ring.node(id).node.engine, 'largeWriteIntervalMs', { get: () => backlog.intervalMs });
  return backlog;
}

test('a leader whose flushes are behind pauses the large writes of other nodes until it has caught up', async () => {
  const { ring, leader, follower } = await start();
  const backlog = delayFlushes(ring, leader);
  const writers = Array.from({ length: 10 }, (_, n) => send(ring, follower, `SET {large}${n} ${VALUE}`));
  await ring.world.pass(9000);
  assert.deepEqual(writers.flat(), ['OK', 'OK']);
  assert.deepEqual(await ring.pipeline(follower)('INCR {large}counter', 'GET large'), [1, VALUE]);
  await ring.world.pass(2000);
  assert.deepEqual(writers.flat(), Array(4).fill('OK'));
  backlog.intervalMs = 0;
  await ring.world.pass(1000);
  assert.deepEqual(writers.flat(), Array(10).fill('OK'));
  assert.equal(ring.leader('large'), leader);
  assertNothingHeld(ring);
});

test('further requests of the leader do not extend a pause of large writes', async () => {
  const { ring, leader, follower } = await start();
  delayFlushes(ring, leader);
  assert.deepEqual(await ring.pipeline(follower)(`SET large ${VALUE}`), ['OK']);
  const replies = send(ring, follower, `SET large ${VALUE}`);
  for (let second = 0; second < 11; second += 1) {
    if (second === 8) assert.deepEqual(replies, []);
    // The leader asks again for each large step of a command across slots.
    ring.node(follower).node.workMemory.pauseForwardedWrites(ring.sim(leader).actor, 10_000);
    await ring.world.pass(1000);
  }
  assert.deepEqual(replies, ['OK']);
});

test('a pause of large writes ends when its leader stops', async () => {
  const { ring, leader, follower } = await start();
  delayFlushes(ring, leader);
  assert.deepEqual(await ring.pipeline(follower)(`SET large ${VALUE}`), ['OK']);
  const replies = send(ring, follower, `APPEND large ${VALUE}`);
  await ring.world.pass(1000);
  assert.deepEqual(replies, []);
  await ring.stopNode(leader);
  await ring.world.pass(3000);
  assert.deepEqual(replies, [String(2 * VALUE.length)]);
});
