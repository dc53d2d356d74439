/** Tests that a client that has turned replies off gets no DISKFULL error when a full disk refuses its write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';

test('under CLIENT REPLY OFF, a rejected write sends no DISKFULL error', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  client.send('SET b 1');
  await world.scheduler.runFor(100);
  assert.deepEqual(client.replies.splice(0), ['OK']);
  world.fill(200);
  const big = 'x'.repeat(5000);
  client.send('CLIENT REPLY OFF', `SET a ${big}`, `SET c ${big}`, 'CLIENT REPLY ON', 'GET b');
  await world.scheduler.runFor(1000);
  const codes = client.replies.map((r) => r.split(' ')[0]);
  assert.equal(codes.length, 2, 'one for CLIENT REPLY ON and one for GET');
});

test('under CLIENT REPLY SKIP, a rejected write sends no DISKFULL error', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  client.send('SET b 1');
  await world.scheduler.runFor(100);
  client.replies.length = 0;
  world.fill(200);
  client.send('CLIENT REPLY SKIP', `SET a ${'x'.repeat(5000)}`);
  await world.scheduler.runFor(1000);
  client.send('GET b');
  await world.scheduler.runFor(1000);
  assert.deepEqual(client.replies, ['1'], 'the next command gets its own reply');
});
