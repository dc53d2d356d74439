/** Clients that send or read large values slowly fill a stage of the work memory. Other clients overtake them. */
import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { HttpConnection } from '@torc/server/http/http-connection';
import { Connection } from '@torc/server/resp/connection';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';
import { encodeCommands, PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const MB = 1_000_000;
const CHUNK_BYTES = 50_000;

function open(workMemory: NonNullable<RespWorldOptions['workMemory']>): Promise<RespWorld> {
  return RespWorld.open({ workMemory, hasLedger: false, engine: { memoryBytes: 2 ** 28, memtableBytes: 2 ** 26 } });
}

const set = (key: string, sizeBytes: number): Buffer => encodeCommands([`SET ${key} ${'v'.repeat(sizeBytes)}`]);

/** Pushes one chunk of the input per interval. */
function trickle(world: RespWorld, to: Readable, input: Buffer, intervalMs: number): void {
  to.push(input.subarray(0, CHUNK_BYTES));
  if (input.length > CHUNK_BYTES)
    world.clock.setTimer(intervalMs, () => trickle(world, to, input.subarray(CHUNK_BYTES), intervalMs));
}

async function promptReply(world: RespWorld, input: Buffer): Promise<string | undefined> {
  const client = new PlainClient(world, 16 * MB);
  trickle(world, client.socket, input, 1);
  const isAnswered = await world.scheduler.runUntil(() => client.replies.length > 0, 100 + input.length / CHUNK_BYTES);
  assert.ok(isAnswered, `a command of ${input.length} bytes is still waiting at ${world.scheduler.nowMs()} ms`);
  return client.replies[0];
}

for (const { count, args, argBytes, intervalMs, shareBytes, otherBytes } of [
  { count: 4, args: 1, argBytes: 10 * MB, intervalMs: 100, shareBytes: 2 ** 25, otherBytes: 0.6 * MB },
  { count: 12, args: 1, argBytes: 2 * MB, intervalMs: 100, shareBytes: 8 * MB, otherBytes: 2 * MB },
  { count: 30, args: 1, argBytes: 0.7 * MB, intervalMs: 500, shareBytes: 4 * MB, otherBytes: 0.6 * MB },
  { count: 12, args: 30, argBytes: 0.1 * MB, intervalMs: 100, shareBytes: 8 * MB, otherBytes: 0.6 * MB },
]) {
  test(`${count} slow uploads of ${args} × ${argBytes} bytes finish, and never delay one of ${otherBytes}`, async () => {
    const world = await open({ receivingBytes: shareBytes });
    // The command has too many arguments, which saves the time to store them.
    const input = encodeCommands([`GET key${` ${'v'.repeat(argBytes)}`.repeat(args)}`]);
    const slow = Array.from({ length: count }, () => new PlainClient(world));
    for (const { socket } of slow) trickle(world, socket, input, intervalMs);
    while (slow.some(({ replies }) => replies.length === 0)) {
      assert.equal(await promptReply(world, set('other', otherBytes)), 'OK');
      assert.ok(world.node.workMemory.receiving.bytes <= shareBytes + 2 * input.length);
      assert.ok(world.scheduler.nowMs() < 30_000, 'the uploads have not finished');
      await world.scheduler.runFor(900);
    }
    assert.deepEqual([world.cuts, world.node.workMemory.receiving.bytes], [[], 0]);
  });
}

test('slow HTTP bodies delay neither a RESP command nor another body', async () => {
  const world = await open({ queuedBytes: 4 * MB });
  const upload = (sizeBytes: number, intervalMs: number): Readable => {
    const socket = new FakeSocket({ highWaterMark: MB, onSent: () => {} }).asSocket();
    const { server } = world;
    const http = new HttpConnection(
      server,
      socket,
      (link) => new Connection(server, link, 0),
      async () => {},
    );
    const body = Object.assign(new Readable({ read: () => {} }), { headers: { 'content-length': `${sizeBytes}` } });
    void http.body(body as IncomingMessage);
    trickle(world, body, Buffer.alloc(sizeBytes), intervalMs);
    return body;
  };
  for (let n = 0; n < 8; n += 1) upload(3 * MB, 100);
  await world.scheduler.runFor(2000);
  assert.ok(world.node.workMemory.queued.isFull);
  assert.equal(await promptReply(world, set('other', 0.6 * MB)), 'OK');
  const fast = upload(MB, 1);
  await world.scheduler.runFor(100);
  assert.equal(fast.readableLength, 0);
});

function unreadReplies(world: RespWorld, count: number, command: string): void {
  for (let n = 0; n < count; n += 1) {
    const client = new PlainClient(world, CHUNK_BYTES);
    client.socket.stall();
    client.send(command);
  }
}

test('unread replies delay neither smaller reads nor writes, and those that overtake them are bounded', async () => {
  const world = await open({ outputBytes: 8 * MB });
  const { output } = world.node.workMemory;
  await promptReply(world, set('large', 3 * MB));
  unreadReplies(world, 6, 'GET large');
  await world.scheduler.runFor(100);
  assert.equal(await promptReply(world, set('medium', 0.6 * MB)), 'OK');
  assert.equal(await promptReply(world, set('other', 3 * MB)), 'OK');
  assert.equal((await promptReply(world, encodeCommands(['GET medium'])))?.length, 0.6 * MB);
  unreadReplies(world, 5, 'MGET medium medium large');
  await world.scheduler.runFor(100);
  assert.equal(Math.round(output.bytes / MB), 9, 'a command that begins with a smaller value has overtaken');
  unreadReplies(world, 50, 'GET medium');
  await world.scheduler.runFor(100);
  assert.ok(output.bytes < 20 * MB, `${output.bytes} bytes`);
  assert.deepEqual(world.cuts, []);
});
