/** Tests the authentication timeout and the delay after a wrong password, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

async function worldWithPassword(): Promise<RespWorld> {
  const world = await RespWorld.open();
  await world.server.info.access.users.setUser('default', ['>p']);
  return world;
}

test('an unauthenticated connection is closed after ten seconds, even if active, and also after RESET', async () => {
  const world = await worldWithPassword();
  const [unauthenticated, known, reset] = [new PlainClient(world), new PlainClient(world), new PlainClient(world)];
  for (const client of [known, reset]) client.send('AUTH p');
  const ended = (): boolean[] => [unauthenticated, known, reset].map(({ socket }) => socket.destroyed);
  for (let second = 0; second < 9; second += 1) {
    unauthenticated.send('RESET', 'PING');
    await world.scheduler.runFor(1000);
  }
  reset.send('RESET');
  assert.deepEqual(ended(), [false, false, false]);
  await world.scheduler.runFor(1100);
  assert.deepEqual(ended(), [true, false, false]);
  await world.scheduler.runFor(10_000);
  assert.deepEqual(ended(), [true, false, true]);
});

test('repeated RESET and AUTH never reach the input limit for unauthenticated clients', async () => {
  const world = await worldWithPassword();
  const client = new PlainClient(world);
  for (let round = 0; round < 1000; round += 1) {
    for (const command of ['AUTH p', 'RESET', 'PING']) client.send(command);
    await world.scheduler.runFor(20);
  }
  assert.equal(client.replies.length, 3000);
});

test('pipelined wrong passwords, by AUTH or HELLO, are throttled, and a correct one is not delayed', async () => {
  const world = await worldWithPassword();
  const [guesser, known] = [new PlainClient(world), new PlainClient(world)];
  guesser.send(...Array.from({ length: 100 }, (_, at) => (at % 2 === 0 ? 'AUTH x' : 'HELLO 2 AUTH default x')));
  await world.scheduler.runFor(5000);
  assert.equal(guesser.replies.length, 10);
  known.send('AUTH p');
  await world.scheduler.runFor(5);
  assert.deepEqual(known.replies, ['OK']);
});

test('an unauthenticated connection is served once the password is removed', async () => {
  const world = await worldWithPassword();
  const client = new PlainClient(world);
  await world.server.info.access.users.setUser('default', ['nopass']);
  await world.scheduler.runFor(20_000);
  client.send('PING');
  await world.scheduler.runFor(5);
  assert.deepEqual(client.replies, ['PONG']);
});
