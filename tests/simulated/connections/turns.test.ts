/**
 * Tests the limit on the work done in one event-loop turn. Commands beyond the limit wait for later turns, and a client
 * that sends many commands does not starve one that sends few. Each command here takes 0.1 ms of simulated time.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENT_LOOP_TURN_BUDGET_MS } from '@torc/node/scheduling/turn-budget';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient, encodeCommands } from '../../support/simulated-server/plain-client.ts';

const COMMAND_MS = 0.1;
/**
 * Maximum number of commands per event-loop turn. The 8 extra are allowed because the clock is read every 8 commands.
 */
const MAX_A_TURN = EVENT_LOOP_TURN_BUDGET_MS / COMMAND_MS + 8;

interface Turns {
  /** The number of commands that ran in each event-loop turn so far. */
  readonly counts: number[];
}

/** Makes each later command take `commandMs`, and counts the commands in each event-loop turn. */
function watchTurns({ server, clock }: RespWorld, commandMs = COMMAND_MS): Turns {
  const counts: number[] = [];
  const { stats } = server.info;
  const count = stats.ran.bind(stats);
  let ran = 0;
  stats.ran = (...args): void => {
    count(...args);
    clock.block(commandMs);
    if (ran === 0)
      clock.onTurnEnd(() => {
        counts.push(ran);
        ran = 0;
      });
    ran += 1;
  };
  return { counts };
}

function assertBounded({ counts }: Turns, commands: number): void {
  assert.equal(
    counts.reduce((sum, count) => sum + count, 0),
    commands,
  );
  assert.ok(Math.max(...counts) <= MAX_A_TURN, counts.join(' '));
  assert.ok(counts.length >= commands / MAX_A_TURN, counts.join(' '));
}

function echoes(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `ECHO ${name}-${n}`);
}

test('a long pipeline is spread over event-loop turns, and answered completely and in order', async () => {
  const world = await RespWorld.open();
  const turns = watchTurns(world);
  const client = new PlainClient(world);
  client.send(...echoes('a', 1000));
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === 1000, 60_000));
  assert.deepEqual(
    client.replies,
    echoes('a', 1000).map((command) => command.split(' ')[1]),
  );
  await world.scheduler.runFor(1);
  assertBounded(turns, 1000);
});

test('the first writes of a long pipeline are committed and answered before its last ones run', async () => {
  const world = await RespWorld.open({ cruelty: 0, disk: { faults: { nowMs: 0 } } });
  const turns = watchTurns(world);
  const client = new PlainClient(world);
  client.send(...Array.from({ length: 500 }, (_, n) => `SET k${n} ${n}`));
  assert.ok(await world.scheduler.runUntil(() => client.replies.length > 0, 60_000));
  assert.ok(world.server.info.totalCommands < 500, 'not all of them have run');
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === 500, 60_000));
  assert.ok(client.replies.every((reply) => reply === 'OK'));
  await world.scheduler.runFor(1);
  assertBounded(turns, 500);
});

test('clients with long pipelines are served round-robin, and do not starve a client with one command', async () => {
  const world = await RespWorld.open();
  const turns = watchTurns(world);
  const clients = Array.from({ length: 10 }, () => new PlainClient(world));
  for (const [n, client] of clients.entries()) client.send(...echoes(`c${n}`, 400));
  const small = new PlainClient(world);
  small.send('PING');
  let worst = 0;
  let smallAfter = 0;
  await world.scheduler.runUntil(() => {
    const served = clients.map(({ replies }) => replies.length);
    if (Math.max(...served) < 400) worst = Math.max(worst, Math.max(...served) - Math.min(...served));
    if (small.replies.length === 0) smallAfter = served.reduce((sum, count) => sum + count, 0);
    return served.every((count) => count === 400);
  }, 60_000);
  assert.deepEqual(small.replies, ['PONG']);
  assert.ok(smallAfter <= clients.length * MAX_A_TURN, `after ${smallAfter} commands of others`);
  assert.ok(worst <= 3 * MAX_A_TURN, `one was ${worst} commands ahead`);
  await world.scheduler.runFor(1);
  assertBounded(turns, 10 * 400 + 1);
});

test("a new command waits for at most one event-loop turn of another client's long pipeline", async () => {
  const world = await RespWorld.open();
  watchTurns(world);
  const busy = new PlainClient(world);
  busy.send(...echoes('a', 3000));
  for (let n = 1; n <= 10; n += 1) {
    await world.scheduler.runUntil(() => busy.replies.length >= n * 200, 60_000);
    const small = new PlainClient(world);
    const before = world.server.info.totalCommands;
    small.send('PING');
    await world.scheduler.runUntil(() => small.replies.length === 1, 60_000);
    const others = world.server.info.totalCommands - before - 1;
    assert.ok(others <= MAX_A_TURN, `after ${others} commands of the other`);
  }
  assert.ok(busy.replies.length < 3000);
});

test('a client that half-closes while its pipeline waits for the next event-loop turn gets all replies', async () => {
  const world = await RespWorld.open();
  watchTurns(world);
  const client = new PlainClient(world);
  client.send(...echoes('a', 200));
  client.socket.push(null);
  assert.ok(await world.scheduler.runUntil(() => client.socket.ended, 60_000));
  assert.equal(client.replies.length, 200);
});

test('a client that half-closes gets all replies, although its own pipeline takes seconds', async () => {
  const world = await RespWorld.open();
  watchTurns(world, 2);
  const client = new PlainClient(world);
  client.send(...echoes('a', 1000));
  client.socket.push(null);
  assert.ok(await world.scheduler.runUntil(() => client.socket.ended, 60_000));
  assert.equal(client.replies.filter((reply) => reply.includes('a-')).length, 1000);
});

test('shutdown answers pipelined commands that have not yet run with UNAVAILABLE, and disconnects', async () => {
  const world = await RespWorld.open();
  watchTurns(world);
  const clients = Array.from({ length: 5 }, () => new PlainClient(world));
  for (const [n, client] of clients.entries()) client.send(...echoes(`c${n}`, 300));
  await world.scheduler.runUntil(() => clients.some(({ replies }) => replies.length > 0), 60_000);
  world.server.finish();
  await world.scheduler.settle(world.node.close());
  await world.scheduler.settle(world.server.close());
  await world.scheduler.runUntilIdle();
  const ran = world.server.info.totalCommands;
  assert.ok(ran < 5 * 300);
  const came = clients.flatMap(({ replies }) => replies);
  assert.equal(came.length, 5 * 300);
  assert.equal(came.filter((reply) => reply.startsWith('UNAVAILABLE')).length, 5 * 300 - ran);
  assert.ok(clients.every(({ socket }) => socket.ended));
});

test('a client that disconnects while its pipeline waits for the next event-loop turn is cleaned up', async () => {
  const world = await RespWorld.open();
  watchTurns(world);
  const [gone, other] = [new PlainClient(world), new PlainClient(world)];
  gone.socket.push(encodeCommands(echoes('gone', 300)));
  await world.scheduler.runUntil(() => gone.replies.length > 0, 60_000);
  gone.socket.destroy();
  other.send('PING');
  assert.ok(await world.scheduler.runUntil(() => other.replies.length === 1, 60_000));
  await world.scheduler.runUntilIdle();
  assert.equal(world.server.info.connections(), 1);
  assert.ok(world.server.info.totalCommands < 300);
});
