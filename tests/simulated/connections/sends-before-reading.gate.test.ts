/**
 * Tests clients that send a whole pipeline before they read the first reply. The node keeps reading and buffers the
 * commands, and sends replies as the client reads them. A client that sends endlessly without reading is disconnected,
 * and the reason is logged.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient, encodeCommands } from '../../support/simulated-server/plain-client.ts';

const CHUNK_BYTES = 64 * 1024;

/**
 * Sends the commands in chunks while the client reads no replies. Returns the number of bytes that the node has read.
 */
async function sendAll(world: RespWorld, client: PlainClient, commands: Buffer): Promise<number> {
  client.socket.stall();
  for (let at = 0; at < commands.length; at += CHUNK_BYTES) {
    client.socket.push(commands.subarray(at, at + CHUNK_BYTES));
  }
  await world.scheduler.runFor(1000);
  return commands.length - client.socket.readableLength;
}

async function drainAll(world: RespWorld, client: PlainClient, replies: number): Promise<void> {
  client.socket.drain();
  await world.scheduler.runUntil(() => client.replies.length >= replies, 60_000);
}

test('a client can send a whole pipeline before it reads any reply, and then gets all replies', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world, CHUNK_BYTES);
  const key = 'p'.repeat(150);
  client.send(`SET ${key} ${'v'.repeat(1024)}`);
  await world.scheduler.runUntil(() => client.replies.length === 1, 1000);
  const count = 5000;
  const commands = encodeCommands(Array.from({ length: count }, () => `GET ${key}`));
  assert.equal(await sendAll(world, client, commands), commands.length, 'the client could send everything');
  assert.ok(client.replies.length < count / 2, 'replies are not made long before they can leave');
  await drainAll(world, client, count + 1);
  assert.equal(client.replies.length, count + 1);
  assert.ok(client.replies.slice(1).every((reply) => reply === 'v'.repeat(1024)));
  await world.scheduler.runFor(1000);
  assert.ok(
    world.server.info.inputMemory.bytes + world.server.info.outputMemory.bytes <= 4096,
    'nothing large is kept',
  );
});

test('a client can send 60,000 GETs before it reads, and the node buffers less than half their size', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world, CHUNK_BYTES);
  const count = 60_000;
  const commands = encodeCommands(Array.from({ length: count }, (_, n) => `GET absent:${n}`));
  assert.equal(await sendAll(world, client, commands), commands.length, 'the client could send everything');
  const { inputMemory: unfinished, outputMemory: unsent } = world.server.info;
  assert.ok(unfinished.bytes + unsent.bytes < commands.length / 2, `${unfinished.bytes} and ${unsent.bytes} are held`);
  await drainAll(world, client, count);
  assert.equal(client.replies.length, count);
  assert.deepEqual(world.cuts, []);
});

test('a client that keeps sending and never reads is disconnected, and the reason is logged', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world, CHUNK_BYTES);
  client.send(`SET k ${'v'.repeat(60_000)}`);
  const commands = encodeCommands(Array.from({ length: 1000 }, () => `ECHO ${'x'.repeat(40_000)}`));
  const read = await sendAll(world, client, commands);
  const maxBytes = world.server.maxWaitingBytes;
  assert.ok(read < maxBytes * 1.5, `${read} bytes were read`);
  assert.ok(world.server.info.inputMemory.bytes >= maxBytes);
  await world.scheduler.runFor(20_000);
  assert.ok(!client.socket.destroyed, 'it may still begin to read');
  await world.scheduler.runFor(20_000);
  assert.ok(client.socket.destroyed);
  assert.deepEqual(
    world.cuts.map(({ why }) => why),
    ['sends-without-reading'],
  );
  assert.ok(
    world.server.info.inputMemory.bytes + world.server.info.outputMemory.bytes <= 4096,
    'nothing large is kept',
  );
  assert.equal(world.server.info.outputMemory.evictions, 1);
});

test('a client that reads slowly is not disconnected, however much it sends', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world, CHUNK_BYTES);
  const count = 500;
  await sendAll(world, client, encodeCommands(Array.from({ length: count }, () => `ECHO ${'x'.repeat(40_000)}`)));
  for (let n = 0; n < 10; n += 1) {
    client.socket.sip();
    await world.scheduler.runFor(20_000);
  }
  assert.ok(!client.socket.destroyed);
  await drainAll(world, client, count);
  assert.equal(client.replies.length, count);
  assert.deepEqual(world.cuts, []);
});
