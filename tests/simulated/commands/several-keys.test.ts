/**
 * Tests multi-key commands and transactions whose keys are on disk. All keys are loaded before execution starts, other
 * clients are served during the load, and execution is atomic.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DATA_BLOCK_OFFSET, coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';

const KEYS = 40;
const LOAD_MS = 50;

/** Starts a server whose keys `k0`, `k1`, … are in one SSTable and not in memory. Each disk read takes `LOAD_MS`. */
async function coldWorld(): Promise<RespWorld> {
  const world = await RespWorld.open({
    cruelty: 1,
    engine: { blockBytes: 256 },
    disk: { faults: { laterMs: [LOAD_MS, LOAD_MS] } },
  });
  const client = new PlainClient(world);
  client.send(...Array.from({ length: KEYS }, (_, n) => `SET k${n} ${coldValueOf(n)}`));
  await until(world, client, KEYS);
  await world.scheduler.settle(world.node.flush());
  assert.equal(world.node.engine.isInMemory, false);
  return world;
}

async function until(world: RespWorld, client: PlainClient, count: number): Promise<string[]> {
  const came = await world.scheduler.runUntil(() => client.replies.length >= count, 60_000);
  assert.ok(came, `${client.replies.length} of ${count} replies: ${client.replies.at(-1)?.slice(0, 80)}`);
  return client.replies.slice(-count);
}

/** Sends one command, given as space-separated words, and returns its reply. */
async function ask(world: RespWorld, client: PlainClient, command: string): Promise<string> {
  const before = client.replies.length;
  client.send(command);
  await until(world, client, before + 1);
  return client.replies.at(-1) as string;
}

test('multi-key commands work when all their keys are on disk', async () => {
  const world = await coldWorld();
  const client = new PlainClient(world);
  for (const [command, reply] of [
    ['MGET k0 nothing k1', `[${coldValueOf(0)}, null, ${coldValueOf(1)}]`],
    ['RENAME k2 k3', 'OK'],
    ['MGET k2 k3', `[null, ${coldValueOf(2)}]`],
    ['RENAMENX k4 k5', '0'],
    ['COPY k6 k7 REPLACE', '1'],
    ['COPY k8 k9 DB 1', '1'],
    ['MOVE k10 1', '1'],
    ['MSETNX new 1 k11 2', '0'],
    ['MSET k12 a k13 b', 'OK'],
    ['BITOP NOT inverse k14', String(coldValueOf(14).length)],
    ['LCS k15 k15 LEN', String(coldValueOf(15).length)],
    ['UNLINK k16 k17 nothing', '2'],
    ['MGET k7 k10 k12 k13 k16', `[${coldValueOf(6)}, null, a, b, null]`],
    ['SELECT 1', 'OK'],
    ['MGET k9 k10', `[${coldValueOf(8)}, ${coldValueOf(10)}]`],
  ] as const) {
    assert.equal(await ask(world, client, command), reply, command);
  }
});

test('a transaction that must load keys from disk delays only its own connection', async () => {
  const world = await coldWorld();
  const [client, other] = [new PlainClient(world), new PlainClient(world)];
  client.send(
    'MULTI',
    'APPEND k0 -x',
    'STRLEN k1',
    'SELECT 1',
    'SET k0 one',
    'SELECT 0',
    'GETDEL k2',
    'INCR k3',
    'EXEC',
  );
  await world.scheduler.runFor(1);
  assert.equal(client.replies.length, 8, 'EXEC waits for the disk');
  other.send('PING');
  await world.scheduler.runFor(1);
  assert.deepEqual(other.replies, ['PONG']);
  const [exec] = await until(world, client, 9).then((replies) => replies.slice(-1));
  const notNumber = 'ERR value is not an integer or out of range';
  const [length0, length1] = [coldValueOf(0).length + 2, coldValueOf(1).length];
  assert.equal(exec, `[${length0}, ${length1}, OK, OK, OK, ${coldValueOf(2)}, ${notNumber}]`);
});

test('EXEC aborts if another client writes a watched key while it waits for the disk', async () => {
  const world = await coldWorld();
  const [client, other] = [new PlainClient(world), new PlainClient(world)];
  for (const [changed, result] of [
    ['k20', 'null'],
    ['k30', '[OK, 1]'],
  ] as const) {
    assert.equal(await ask(world, client, 'WATCH k20 k21'), 'OK');
    client.send('MULTI', 'SET k22 done', 'EXISTS k23', 'EXEC');
    await world.scheduler.runFor(1);
    other.send(`SET ${changed} other`);
    const before = client.replies.length;
    await world.scheduler.runUntil(() => client.replies.length > before, 60_000);
    const reply = client.replies.at(-1);
    assert.equal(reply === 'nothing' ? 'null' : reply, result, changed);
  }
});

test('a transaction with one damaged key gets DAMAGED, and writes nothing', async () => {
  const world = await coldWorld();
  const client = new PlainClient(world);
  const table = world.disk.list('').find((name) => name.startsWith('table-')) as string;
  world.disk.flipBit(table, DATA_BLOCK_OFFSET, 3);
  client.send('MULTI', ...Array.from({ length: KEYS }, (_, n) => `SET k${n} new`), 'SET fresh 1', 'EXEC', 'GET fresh');
  const replies = await until(world, client, KEYS + 4);
  assert.match(replies.at(-2) as string, /^DAMAGED /);
  assert.equal(replies.at(-1), 'nothing');
  assert.match(await ask(world, client, 'EXEC'), /^ERR EXEC without MULTI/);
});
