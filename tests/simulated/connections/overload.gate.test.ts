/** A server with a latency budget, in simulated time. Each command that runs takes half a millisecond of the node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient, encodeCommands } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const COMMAND_MS = 0.5;
const BUDGET_MS = 100;
const REFUSAL = /^-?OVERLOADED scope=node retry-after-ms=100 /;

async function open(latencyBudgetMs: number, seed = 1): Promise<RespWorld> {
  const world = await RespWorld.open({ latencyBudgetMs, seed });
  const { stats } = world.server.info;
  const count = stats.ran.bind(stats);
  stats.ran = (...args): void => {
    count(...args);
    world.clock.block(COMMAND_MS);
  };
  return world;
}

async function ask(world: RespWorld, commands: readonly string[], client = new PlainClient(world)): Promise<string[]> {
  const before = client.replies.length;
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === before + commands.length, 60_000));
  return client.replies.slice(before);
}

function repeated(count: number, command: (n: number) => string): string[] {
  return Array.from({ length: count }, (_, n) => command(n));
}

interface Answer {
  readonly dueMs: number;
  readonly tookMs: number;
  readonly reply: string;
}

/**
 * Sends INCRs from four clients without waiting for replies. Each entry of `loads` is the rate for one second, as a
 * multiple of the node's capacity.
 */
async function openLoop(world: RespWorld, loads: readonly number[]): Promise<Answer[]> {
  const answers: Answer[] = [];
  const beganMs = world.clock.monotonicMs();
  const lines = Array.from({ length: 4 }, () => ({ client: new PlainClient(world), dueMs: [] as number[] }));
  let [ms, owed] = [0, 0];
  const tick = (): void => void world.clock.setTimer(1, tick);
  const betweenTurns = (): boolean => {
    const nowMs = world.clock.monotonicMs() - beganMs;
    const chunks = lines.map((): string[] => []);
    for (; ms < Math.min(nowMs, 1000 * loads.length); ms += 1) {
      for (owed += (loads[Math.floor(ms / 1000)] as number) / COMMAND_MS; owed >= 1; owed -= 1) {
        const at = world.random.uint32() % lines.length;
        chunks[at]?.push('INCR n');
        lines[at]?.dueMs.push(ms);
      }
    }
    for (const [at, { client, dueMs }] of lines.entries()) {
      for (const reply of client.replies.splice(0)) {
        const due = dueMs.shift() as number;
        answers.push({ dueMs: due, tookMs: nowMs - due, reply });
      }
      if (chunks[at]?.length !== 0) client.send(...(chunks[at] ?? []));
    }
    return ms === 1000 * loads.length && lines.every(({ dueMs }) => dueMs.length === 0);
  };
  tick();
  assert.ok(await world.scheduler.runUntil(betweenTurns, 60_000));
  return answers;
}

/**
 * Returns the goodput for the commands due in this second, as a fraction of the node's capacity. A command counts if it
 * succeeded within 200 ms.
 */
function goodput(answers: readonly Answer[], second: number): number {
  const due = answers.filter(({ dueMs }) => Math.floor(dueMs / 1000) === second);
  return (due.filter(({ reply, tookMs }) => !REFUSAL.test(reply) && tookMs <= 200).length * COMMAND_MS) / 1000;
}

test('at three times its capacity, a node keeps 80 % goodput, rejects the excess quickly, and recovers', async () => {
  const world = await open(BUDGET_MS);
  const answers = await openLoop(world, [0.5, 3, 3, 0.5, 0.5]);
  const refusals = answers.filter(({ reply }) => REFUSAL.test(reply));
  assert.ok(goodput(answers, 2) >= 0.8, String(goodput(answers, 2)));
  assert.ok(refusals.every(({ dueMs }) => dueMs >= 1000 && dueMs < 4000));
  const slowestMs = Math.max(...refusals.filter(({ dueMs }) => dueMs >= 1500).map(({ tookMs }) => tookMs));
  assert.ok(slowestMs <= 50, String(slowestMs));
  assert.equal(goodput(answers, 4), 0.5);
  assert.deepEqual(await ask(world, ['GET n']), [String(answers.length - refusals.length)]);
  assert.deepEqual(world.server.info.overloaded, { node: refusals.length, ring: 0 });
});

test('if rejecting is as slow as executing, a flooding client is throttled and most of its commands run', async () => {
  const world = await open(BUDGET_MS);
  world.server.info.stats.overloaded = (_command, calls): void => world.clock.block(calls * COMMAND_MS);
  const client = new PlainClient(world);
  const [chunks, perChunk] = [200, 16];
  const chunk = encodeCommands(repeated(perChunk, () => `SET a ${'v'.repeat(4000)}`));
  for (let n = 0; n < chunks; n += 1) client.socket.push(chunk);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === chunks * perChunk, 60_000));
  const refusedShare = world.server.info.overloaded.node / client.replies.length;
  assert.ok(refusedShare > 0.1 && refusedShare < 0.4, String(refusedShare));
});

test('with load shedding off, an overloaded node rejects nothing, and its goodput falls below 10 %', async () => {
  const answers = await openLoop(await open(0), [3, 3]);
  assert.ok(answers.every(({ reply }) => /^\d+$/.test(reply)));
  assert.ok(goodput(answers, 1) < 0.1);
});

test('a flooding client causes no rejections for a client that waits for each reply', async () => {
  const world = await open(BUDGET_MS);
  const [patient, flood] = [new PlainClient(world), new PlainClient(world)];
  const burst = repeated(150, () => 'SET a 1');
  assert.deepEqual(new Set(await ask(world, burst, patient)), new Set(['OK']));
  for (let round = 0; round < 50; round += 1) {
    flood.send(...burst);
    assert.deepEqual(await ask(world, ['SET b 1', 'GET b'], patient), ['OK', '1']);
  }
  assert.ok(flood.replies.some((reply) => REFUSAL.test(reply)));
});

test('a command that arrives slowly, byte by byte, is not rejected as OVERLOADED', async () => {
  const world = await open(BUDGET_MS);
  const client = new PlainClient(world);
  for (const byte of encodeCommands(['SET a 1'])) {
    client.socket.push(Buffer.of(byte));
    await world.scheduler.runFor(2 * BUDGET_MS);
  }
  assert.deepEqual(client.replies, ['OK']);
});

const SLOW = repeated(300, () => 'PING');

test('under overload, SELECT, WATCH and ECHO still run, and malformed commands get their usual errors', async () => {
  const world = await open(BUDGET_MS);
  const client = new PlainClient(world);
  const replies = await ask(world, [...SLOW, 'SET a 1', 'SELECT 1', 'GET', 'WATCH a', 'GET a', 'ECHO e'], client);
  const codes = replies.slice(SLOW.length).map((reply) => /\w+/.exec(reply)?.[0]);
  assert.deepEqual(codes, ['OVERLOADED', 'OK', 'ERR', 'OK', 'OVERLOADED', 'e']);
  client.socket.push(Buffer.concat([encodeCommands(SLOW), Buffer.from('*2\r\n$3\r\nGET\r\n$1\r\nab\r\n')]));
  await world.scheduler.runFor(1000);
  assert.match(client.replies.at(-1) ?? '', /does not end with CRLF/);
});

test('a transaction is applied entirely or aborted, at whichever command the latency budget expires', async () => {
  const world = await open(BUDGET_MS);
  const outcomes = new Set<boolean>();
  const transaction = ['MULTI', ...repeated(10, () => 'INCR a'), 'EXEC'];
  for (let before = 180; before < 225; before += 1) {
    const replies = await ask(world, [...SLOW.slice(0, before), ...transaction, 'EXEC']);
    const isAborted = replies.at(-2)?.includes('EXECABORT') === true;
    assert.match(replies.at(-1) ?? '', /EXEC without MULTI/);
    assert.deepEqual(await ask(world, ['GETDEL a']), [isAborted ? 'nothing' : '10']);
    outcomes.add(isAborted);
  }
  assert.deepEqual(outcomes, new Set([false, true]));
  // The nested MULTIs only use up time. Their errors alone do not abort the transaction.
  const replies = await ask(world, ['MULTI', 'INCR a', ...repeated(300, () => 'MULTI'), 'EXEC']);
  assert.match(replies.at(-1) ?? '', /EXECABORT .* OVERLOADED scope=node/);
  assert.deepEqual(await ask(world, ['GET a']), ['nothing']);
});

test("after an OVERLOADED error, the client's next pipeline gets a full latency budget", async () => {
  const world = await open(BUDGET_MS);
  const client = new PlainClient(world);
  const sets = repeated(300, () => 'SET a 1');
  assert.match((await ask(world, sets, client)).at(-1) ?? '', REFUSAL);
  assert.deepEqual(new Set(await ask(world, sets.slice(0, 150), client)), new Set(['OK']));
});

test("while a connection's write waits for a stalled disk sync, its later writes get OVERLOADED", async () => {
  const world = await open(BUDGET_MS);
  const client = new PlainClient(world);
  const { server } = world;
  const durable = server.durable.bind(server);
  const sinceMs = world.clock.monotonicMs();
  Object.defineProperty(world.node, 'committingSinceMs', { get: () => sinceMs });
  server.durable = (): void => {};
  for (let n = 0; n < 10; n += 1) {
    client.send('INCR a');
    await world.scheduler.runFor(2 * BUDGET_MS);
  }
  durable(world.node.engine.durableBatch);
  await world.scheduler.runFor(10);
  assert.deepEqual(
    client.replies.map((reply) => REFUSAL.test(reply) || reply),
    ['1', ...Array.from({ length: 9 }, () => true)],
  );
});

test('under CLIENT REPLY OFF, commands are never rejected for overload', async () => {
  const world = await open(BUDGET_MS);
  const client = new PlainClient(world);
  client.send('CLIENT REPLY OFF', ...repeated(400, () => 'INCR a'), 'CLIENT REPLY ON');
  await world.scheduler.runFor(1000);
  assert.deepEqual(await ask(world, ['GET a'], client), ['400']);
});

test('queued SETs write the right keys when two keys occupy the same input buffer offset in turn', async () => {
  const world = await RespWorld.open({ latencyBudgetMs: 60_000, seed: 1 });
  // Only the PINGs take time, so the SETs queue behind them and then run in one event-loop turn.
  world.server.info.stats.ran = ({ name }): void => world.clock.block(name === 'ping' ? COMMAND_MS : 0);
  const client = new PlainClient(world);
  const aroundBytes = encodeCommands([`SET k ${'v'.repeat(1000)}`]).length - 1000;
  const setOf = (key: string, sizeBytes: number): string => `SET ${key} ${'v'.repeat(sizeBytes - aroundBytes)}`;
  // The keys `c` and `e` end up at the same offset of the decoder's buffer, and only `c` has its hash precomputed.
  const sets = Object.entries({ a: 1200, b: 1200, c: 1200, d: 2400, e: 1200 }).map(([key, size]) => setOf(key, size));
  const bytes = encodeCommands([...SLOW, ...sets]);
  const cuts = [0, ...[-7100, -3500, 0].map((behind) => bytes.length + behind)];
  for (const [at, end] of cuts.slice(1).entries()) client.socket.push(bytes.subarray(cuts[at], end));
  await world.scheduler.runFor(1000);
  assert.deepEqual(await ask(world, ['EXISTS a b c d e']), ['5']);
});
