/** A client that sends 10 MB of commands before it reads its first reply, as redis-py does with a pipeline. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

const COUNT = 10_000;
const KEY = 'k'.repeat(1000);
const VALUE = Buffer.alloc(1500, 'v');

async function sendsFirst(port: number): Promise<void> {
  using client = await RawRespClient.connect(port);
  assert.equal(await client.command('SET', KEY, VALUE), 'OK');
  const get = Buffer.from(encodeCommandAsResp(['GET', KEY]));
  const { socket } = client;
  const replies = client.sendMany(Buffer.concat(Array.from({ length: COUNT }, () => get)), COUNT);
  socket.pause();
  if (socket.writableNeedDrain) await once(socket, 'drain');
  socket.resume();
  const values = await replies;
  assert.equal(values.length, COUNT);
  assert.ok(values.every((value) => VALUE.equals(value as Buffer)));
}

test('a standalone node answers a 10 MB pipeline that is sent before any reply is read', {
  timeout: 120_000,
}, async () => {
  await using torc = await TorcProcess.start();
  await sendsFirst(torc.port);
});

test('a ring member answers a 10 MB pipeline that is sent before any reply is read', { timeout: 240_000 }, async () => {
  await using ring = await TorcRing.start();
  await sendsFirst(ring.node(1).port);
});
