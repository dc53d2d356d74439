/**
 * Tests SIGTERM with many kinds of clients. Running commands are answered, commands that have not started get an error,
 * and neither idle nor stuck connections delay the shutdown. Acknowledged writes survive, and rejected writes are never
 * applied.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, type Reply } from '@torc/testkit/clients/reply-reader';
import { FEW_PARTITIONS, waitUntilJoined, TorcRing } from '@torc/testkit/processes/torc-ring';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

const MIB = 1024 * 1024;
/** The number of writes per batch. Batches are sent for as long as the node accepts them. */
const WRITES = 500;

test('on SIGTERM a standalone node answers running commands, rejects the rest, and keeps acknowledged writes', {
  skip: skipUnlessTorc,
}, async () => {
  await using torc = await TorcProcess.start();
  const replies = await stopAmongClients(torc);
  await torc.restart();
  await assertTold(torc.port, replies);
});

test('on SIGTERM a ring member answers running commands, rejects the rest, and keeps acknowledged writes', {
  skip: skipUnlessTorc,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  const replies = await stopAmongClients(ring.node(1));
  await ring.node(1).restart();
  await waitUntilJoined(ring.node(1));
  await assertTold(ring.node(2).port, replies);
});

/** Stops the node during a continuous stream of writes, and returns the replies to those writes. */
async function stopAmongClients(torc: TorcProcess): Promise<readonly Reply[]> {
  const [writer, still, half, ...idle] = await Promise.all(
    Array.from({ length: 50 }, () => RawRespClient.connect(torc.port)),
  );
  assert.ok(writer !== undefined && still !== undefined && half !== undefined);
  assert.equal(await writer.command('SET', 'large', Buffer.alloc(MIB, 'v')), 'OK');
  still.socket.pause();
  still.socket.write(Buffer.concat(Array.from({ length: 100 }, () => encodeCommandAsResp(['GET', 'large']))));
  half.socket.write('*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$1000000\r\nonly this');

  const replies: Reply[] = [];
  let begun = (): void => {};
  const first = new Promise<void>((resolve) => (begun = resolve));
  let sent = 0;
  const more = (): void => {
    if (!writer.socket.writable) return;
    for (const end = sent + WRITES; sent < end; sent += 1) {
      writer.request(encodeCommandAsResp(['SET', `stop:${sent}`, 'v']), (reply) => {
        if (!(reply instanceof Error)) replies.push(reply);
        begun();
      });
    }
    setImmediate(more);
  };
  more();
  await first;
  // `stop` kills a node that takes longer than 20 s, and then there is no exit code.
  assert.equal(await torc.stop(), 0, torc.output);
  await Promise.all([writer, half, ...idle].map(({ closed }) => closed));
  still.socket.destroy();
  return replies;
}

async function assertTold(port: number, replies: readonly Reply[]): Promise<void> {
  using client = await RawRespClient.connect(port);
  const names = replies.map((_, n) => `stop:${n}`);
  const there = await client.sendMany(
    Buffer.concat(names.map((name) => encodeCommandAsResp(['EXISTS', name]))),
    names.length,
  );
  let refused = 0;
  for (const [n, reply] of replies.entries()) {
    if (reply === 'OK') {
      assert.equal(there[n], 1, `${names[n]} was acknowledged`);
      continue;
    }
    assert.ok(reply instanceof ErrorReply);
    // In a ring, a write that had already started may have an unknown outcome.
    if (reply.message.startsWith('UNKNOWN ')) continue;
    assert.match(reply.message, /^UNAVAILABLE |^TIMEOUT /);
    assert.equal(there[n], 0, `${names[n]} was refused: ${reply.message}`);
    refused += 1;
  }
  assert.ok(refused > 0, `all of ${replies.length} were done: the stop came too late to say anything`);
  assert.equal(await client.command('EXISTS', 'half'), 0);
}
