/** Tests WATCH on a key that the connection already watches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';

test('watching one key repeatedly does not reach the limit on watched keys', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  // Simulates a client that watches the same key 70,000 times without ever running a transaction.
  for (let n = 0; n < 70; n += 1) {
    client.send(...Array.from({ length: 1000 }, () => 'WATCH k'));
    await world.scheduler.runFor(100);
  }
  const wrong = client.replies.findIndex((reply) => reply !== 'OK');
  assert.equal(wrong, -1, `reply ${wrong + 1}: ${client.replies[wrong]}`);
  const other = new PlainClient(world);
  other.send('SET k 1');
  await world.scheduler.runFor(100);
  client.replies.length = 0;
  client.send('MULTI', 'GET k', 'EXEC');
  await world.scheduler.runFor(100);
  assert.deepEqual(client.replies, ['OK', 'QUEUED', 'nothing']);
});
