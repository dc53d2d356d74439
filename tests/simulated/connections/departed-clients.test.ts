/** Tests the commands that wait on a standalone node when their client closes the connection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const DEPARTED = /UNAVAILABLE the client closed the connection/;

async function pass(world: RespWorld, ms: number): Promise<void> {
  // Streams deliver their events outside virtual time.
  await setImmediate();
  let hasPassed = false;
  world.clock.setTimer(ms, () => (hasPassed = true));
  await world.scheduler.runUntil(() => hasPassed, ms + 10_000);
}

async function ask(world: RespWorld, command: string): Promise<string | undefined> {
  const client = new PlainClient(world);
  client.send(command);
  await world.scheduler.runUntil(() => client.replies.length > 0, 10_000);
  return client.replies[0];
}

/** Sends two increments during a pause of writes, and closes the sending side after `closeAfterMs`. */
async function incrementDuringPause(pauseMs: number, closeAfterMs: number, ...setup: string[]) {
  const world = await RespWorld.open({ hasLedger: false });
  await ask(world, `CLIENT PAUSE ${pauseMs} WRITE`);
  const client = new PlainClient(world);
  client.send(...setup, 'INCR n');
  await pass(world, 1);
  client.send('INCR n');
  await pass(world, closeAfterMs);
  client.socket.push(null);
  await pass(world, pauseMs + 100);
  assert.ok(client.socket.ended);
  return { replies: client.replies, count: await ask(world, 'INCRBY n 0') };
}

test('no command starts after its client has given up, and each gets an error', async () => {
  const { replies, count } = await incrementDuringPause(400, 110);
  assert.deepEqual([replies.map((reply) => DEPARTED.test(reply)), count], [[true, true], '0']);
});

test('the commands of a client that closes at once survive a short wait, but not a long one', async () => {
  assert.deepEqual(await incrementDuringPause(400, 1), { replies: ['1', '2'], count: '2' });
  assert.equal((await incrementDuringPause(1000, 1)).count, '0');
});

test('the close is found behind a long pipeline', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await ask(world, 'CLIENT PAUSE 1000 WRITE');
  const client = new PlainClient(world);
  for (let count = 0; count < 10; count += 1) client.send(`SET k ${'x'.repeat(40_000)}`);
  for (let ms = 0; ms < 500; ms += 25) await pass(world, 25);
  client.socket.push(null);
  await pass(world, 1000);
  assert.deepEqual([client.replies.length, await ask(world, 'EXISTS k')], [10, '0']);
});

test('a client that has turned its replies off does not count as giving up', async () => {
  assert.equal((await incrementDuringPause(400, 300, 'CLIENT REPLY OFF')).count, '2');
});

test('a stall of the node between a command and the close does not count as waiting', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await ask(world, 'CLIENT PAUSE 450 WRITE');
  const client = new PlainClient(world);
  client.send('INCR n');
  await pass(world, 1);
  world.clock.block(400);
  await pass(world, 1);
  client.socket.push(null);
  await pass(world, 200);
  assert.deepEqual(client.replies, ['1']);
});

test('a connection that waited long for admission runs its commands only if it is still open', async (t) => {
  const world = await RespWorld.open({ hasLedger: false });
  await ask(world, 'CONFIG SET requirepass secret');
  t.mock.getter(world.server.admission.ports, 'maxWaitMs', () => 1000);
  const [gone, present] = [new PlainClient(world), new PlainClient(world)];
  gone.send('AUTH secret', 'INCRBY n 10');
  gone.socket.push(null);
  present.send('AUTH secret', 'INCR n');
  await pass(world, 200);
  assert.deepEqual(present.replies, ['OK', '1']);
  assert.match(gone.replies[0] ?? '', DEPARTED);
});
