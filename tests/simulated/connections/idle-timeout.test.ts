/** Redis's `timeout`, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

async function worldWithTimeout(): Promise<RespWorld> {
  const world = await RespWorld.open({ hasLedger: false });
  new PlainClient(world).send('CONFIG SET timeout 5');
  return world;
}

function clientThatSent(world: RespWorld, ...commands: readonly string[]): PlainClient {
  const client = new PlainClient(world);
  client.send(...commands);
  return client;
}

test('an idle client is disconnected within a second after the timeout, also inside MULTI', async () => {
  const world = await worldWithTimeout();
  const clients = [new PlainClient(world), clientThatSent(world, 'MULTI'), new PlainClient(world)];
  const closed = (): boolean[] => clients.map(({ socket }) => socket.destroyed);
  await world.scheduler.runFor(4900);
  assert.deepEqual(closed(), [false, false, false]);
  clients[2]?.send('PING');
  await world.scheduler.runFor(1200);
  assert.deepEqual(closed(), [true, true, false]);
});

test('subscribers, monitors and blocked clients stay connected, and their idle time starts afterwards', async () => {
  const world = await worldWithTimeout();
  const clients = ['SUBSCRIBE a', 'PSUBSCRIBE *', 'MONITOR', 'BLPOP list 60'].map((one) => clientThatSent(world, one));
  const closed = (): boolean[] => clients.map(({ socket }) => socket.destroyed);
  await world.scheduler.runFor(64_000);
  assert.deepEqual(closed(), [false, false, false, false]);
  await world.scheduler.runFor(3000);
  assert.deepEqual(closed(), [false, false, false, true]);
});

test('a client that reads a reply slowly is not idle', async () => {
  const world = await worldWithTimeout();
  const client = new PlainClient(world);
  client.socket.stall();
  client.send('PING');
  await world.scheduler.runFor(20_000);
  client.socket.drain();
  await world.scheduler.runFor(3000);
  assert.equal(client.socket.destroyed, false);
  await world.scheduler.runFor(4000);
  assert.equal(client.socket.destroyed, true);
});

test('CONFIG SET timeout 0 turns the timeout off', async () => {
  const world = await worldWithTimeout();
  await world.scheduler.runFor(2000);
  const client = clientThatSent(world, 'CONFIG SET timeout 0');
  await world.scheduler.runFor(60_000);
  assert.deepEqual([client.replies, client.socket.destroyed], [['OK'], false]);
});
