/** Tests which commands a stopping member still runs, and how it rejects the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

test('a stopping member queues at most a mebibyte of rejections behind a forwarded command', async () => {
  const ring = await SimRing.start({ partitionBits: 0, partitionsPerMember: 0, hasFixedLatency: true });
  const follower = ring.replicas('key').find((id) => id !== ring.leader('key')) ?? assert.fail();
  let output = '';
  const socket = ring.openSocket(follower, (bytes) => (output += Buffer.from(bytes).toString()));
  socket.receive(Buffer.from('SET key v\r\n'));
  await ring.world.pass(0.5);
  ring.sim(follower).server?.resp.finish();
  for (let chunks = 0; chunks < 20; chunks += 1) socket.receive(Buffer.from('GET key\r\n'.repeat(1000)));
  await ring.world.pass(100);
  assert.match(output.slice(0, 100), /^\+OK\r\n-UNAVAILABLE /);
  assert.equal(Math.floor(output.length / 1024), 1024);
});

test('a stopping member runs a command that was only waiting for its turn, and rejects those behind it', async (t) => {
  const ring = await SimRing.start({ partitionBits: 0, partitionsPerMember: 0, hasFixedLatency: true });
  const follower = ring.replicas('key').find((id) => id !== ring.leader('key')) ?? assert.fail();
  const { resp } = ring.sim(follower).server ?? assert.fail();
  t.mock.method(resp.node.turnBudget, 'mayGoOn', () => false);
  const outputs = ['', '', ''];
  for (const [at, input] of ['SET key v', 'GET other\r\nPING', 'BLPOP list 0'].entries())
    ring
      .openSocket(follower, (bytes) => (outputs[at] += String(Buffer.from(bytes))))
      .emit('data', Buffer.from(`${input}\r\n`));
  resp.finish();
  await ring.world.pass(100);
  const replies = outputs.map((output) => output.split(' ')[0]);
  assert.deepEqual(replies, ['+OK\r\n', '$-1\r\n-UNAVAILABLE', '-UNAVAILABLE']);
});
