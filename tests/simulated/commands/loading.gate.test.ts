/**
 * Tests commands whose keys are on disk. The connection pauses, the data is loaded asynchronously, and the command runs
 * again from the start. Replies stay in order, no command is partly applied, and damaged data gives an error reply.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { DATA_BLOCK_OFFSET, coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';
import { PlainClient, encodeCommands } from '../../support/simulated-server/plain-client.ts';

const KEYS = 60;
const LOAD_MS = 50;

/** Options with which every table read goes to the thread pool and takes `LOAD_MS`. Each block holds one value. */
const ON_THE_POOL: RespWorldOptions = {
  cruelty: 1,
  engine: { blockBytes: 256 },
  disk: { faults: { laterMs: [LOAD_MS, LOAD_MS] } },
};
const IN_THE_TURN: RespWorldOptions = { ...ON_THE_POOL, cruelty: 0, always: ['flushed-memtable-not-kept'] };

/** Creates a world with the keys `k0`, `k1`, … in one table, and none of them in memory. */
async function coldWorld(options: RespWorldOptions = ON_THE_POOL): Promise<RespWorld> {
  const world = await RespWorld.open(options);
  const client = new PlainClient(world);
  client.send(...Array.from({ length: KEYS }, (_, n) => `SET k${n} ${coldValueOf(n)}`));
  await replies(world, client, KEYS);
  await world.scheduler.settle(world.node.flush());
  const { tables, memtableKeys } = world.node.figures().engine;
  assert.deepEqual([tables, memtableKeys, world.node.engine.isInMemory], [1, 0, false]);
  return world;
}

async function replies(world: RespWorld, client: PlainClient, count: number): Promise<string[]> {
  const came = await world.scheduler.runUntil(() => client.replies.length >= count, 60_000);
  assert.ok(came, `${client.replies.length} of ${count} replies: ${client.replies.at(-1)?.slice(0, 80)}`);
  assert.equal(client.replies.length, count, client.replies.at(-1));
  return client.replies;
}

function reads(world: RespWorld): number {
  return world.probe.counts.get('read-on-the-pool') ?? 0;
}

test('a cold key is loaded asynchronously while other clients are served, and is then cached', async () => {
  const world = await coldWorld();
  const [cold, other] = [new PlainClient(world), new PlainClient(world)];
  cold.send('GET k7');
  await world.scheduler.runFor(1);
  assert.equal(reads(world), 1);
  other.send('PING', 'ECHO hello');
  await world.scheduler.runFor(1);
  assert.deepEqual(other.replies, ['PONG', 'hello']);
  assert.deepEqual(cold.replies, [], 'it is still being loaded');
  await replies(world, cold, 1);
  assert.deepEqual(cold.replies, [coldValueOf(7)]);
  const before = reads(world);
  cold.send('GET k7', 'EXISTS k7', 'TTL k7');
  await replies(world, cold, 4);
  assert.deepEqual(cold.replies.slice(1), [coldValueOf(7), '1', '-1']);
  assert.equal(reads(world), before);
});

test('the cold keys of one pipeline are loaded concurrently', async () => {
  const world = await coldWorld();
  const client = new PlainClient(world);
  const began = world.scheduler.nowMs();
  client.send(...Array.from({ length: 16 }, (_, n) => `GET k${n}`));
  await replies(world, client, 16);
  const took = world.scheduler.nowMs() - began;
  assert.ok(took < 4 * LOAD_MS, `${took} ms: a filter, an index and the blocks, each once`);
  assert.deepEqual(
    client.replies,
    Array.from({ length: 16 }, (_, n) => coldValueOf(n)),
  );
});

test('pipelines on cached and uncached keys, split at any byte, get ordered replies and exact stats', async () => {
  for (const options of [ON_THE_POOL, IN_THE_TURN]) {
    for (let seed = 1; seed <= 6; seed += 1) {
      const world = await coldWorld({ ...options, seed });
      const random = new SimRandom(seed);
      const client = new PlainClient(world);
      const model = new Map(Array.from({ length: KEYS }, (_, n) => [`k${n}`, coldValueOf(n)]));
      const commands: string[] = [];
      const expected: string[] = [];
      const before = world.server.info.totalCommands;
      for (let n = 0; n < 120; n += 1) {
        const { command, answer } = draw(random, model, n);
        commands.push(command);
        expected.push(answer);
      }
      const bytes = encodeCommands(commands);
      for (let at = 0; at < bytes.length;) {
        const end = Math.min(bytes.length, at + 1 + random.below(3000));
        client.socket.push(bytes.subarray(at, end));
        if (random.chance(0.3)) await world.scheduler.runFor(random.below(80));
        at = end;
      }
      assert.deepEqual(await replies(world, client, expected.length), expected, `seed ${seed}`);
      assert.equal(world.server.info.totalCommands - before, commands.length);
    }
  }
});

/** Generates a random command and its expected reply, based on `model`, the state after all earlier commands. */
function draw(random: SimRandom, model: Map<string, string>, n: number): { command: string; answer: string } {
  const key = (): string => `k${random.below(KEYS + 5)}`;
  const several = [key(), key(), key()];
  const one = several[0] as string;
  const dice = random.below(100);
  if (dice < 40) return { command: `GET ${one}`, answer: model.get(one) ?? 'nothing' };
  if (dice < 55) return { command: 'PING', answer: 'PONG' };
  if (dice < 70) {
    model.set(one, `new-${n}`);
    return { command: `SET ${one} new-${n}`, answer: 'OK' };
  }
  if (dice < 80) {
    const wrote = !model.has(one);
    if (wrote) model.set(one, `nx-${n}`);
    return { command: `SET ${one} nx-${n} NX`, answer: wrote ? 'OK' : 'nothing' };
  }
  if (dice < 90) {
    const answer = String(several.filter((each) => model.has(each)).length);
    return { command: `EXISTS ${several.join(' ')}`, answer };
  }
  const removed = several.filter((each) => model.delete(each)).length;
  return { command: `DEL ${several.join(' ')}`, answer: String(removed) };
}

test('a DEL of several cold keys is atomic, and runs after all of them are loaded', async () => {
  const world = await coldWorld();
  const [deleter, watcher] = [new PlainClient(world), new PlainClient(world)];
  watcher.send('GET k1', 'GET k3');
  await replies(world, watcher, 2);
  deleter.send('DEL k1 k2 k3 nokey k2', 'EXISTS k1 k2 k3 k4 k4');
  const seen = new Set<string>();
  for (let n = 3; deleter.replies.length < 1; n += 1) {
    watcher.send('EXISTS k1 k3');
    await world.scheduler.runFor(5);
    assert.ok(n < 200);
  }
  await replies(world, deleter, 2);
  await world.scheduler.runFor(1000);
  for (const reply of watcher.replies.slice(2)) seen.add(reply);
  assert.deepEqual([...seen], ['2', '0'], 'both, then none');
  assert.deepEqual(deleter.replies, ['3', '2']);
});

test('a client that half-closes during a key load is answered before the connection ends', async () => {
  const world = await coldWorld();
  const client = new PlainClient(world);
  client.send('GET k1', 'GET k2', 'SET k3 new', 'DEL k4 k5', 'PING');
  client.socket.push(null);
  await replies(world, client, 5);
  assert.deepEqual(client.replies, [coldValueOf(1), coldValueOf(2), 'OK', '2', 'PONG']);
  await world.scheduler.runUntilIdle();
  assert.ok(client.socket.ended);
});

test('a client that disconnects while its keys are read from disk is cleaned up, and its commands do not run', async () => {
  const world = await coldWorld();
  const [gone, other] = [new PlainClient(world), new PlainClient(world)];
  gone.send('SET k1 new', 'DEL k2 k3');
  await world.scheduler.runFor(1);
  gone.socket.destroy();
  await world.scheduler.runFor(1000);
  assert.deepEqual(gone.replies, []);
  other.send('GET k1', 'EXISTS k2 k3');
  assert.deepEqual(await replies(world, other, 2), [coldValueOf(1), '2']);
  assert.equal(world.server.info.connections(), 2, 'the one that filled the world, and the other');
});

test('shutdown answers commands that are loading keys, and rejects those queued behind them', async () => {
  for (const afterMs of [1, LOAD_MS - 1, LOAD_MS + 1, 2 * LOAD_MS + 1]) {
    const world = await coldWorld();
    const clients = Array.from({ length: 4 }, () => new PlainClient(world));
    for (const [n, client] of clients.entries()) client.send(`GET k${n * 7}`, `DEL k${n * 7} k${n * 7 + 1}`, 'PING');
    await world.scheduler.runFor(afterMs);
    world.server.finish();
    world.node.abortLongRuns();
    await world.scheduler.settle(world.server.idle());
    await world.scheduler.settle(world.node.close());
    await world.scheduler.settle(world.server.close());
    await world.scheduler.runUntilIdle();
    for (const [n, { socket, replies: came }] of clients.entries()) {
      assert.ok(socket.ended, `finished after ${afterMs} ms`);
      const begun = came.filter((reply) => !reply.startsWith('UNAVAILABLE the node is stopping'));
      assert.deepEqual(begun, [coldValueOf(n * 7), '2', 'PONG'].slice(0, begun.length));
      assert.ok(begun.length > 0, 'the first was under way');
      assert.equal(came.length, 3);
    }
    assert.equal(world.stopped, undefined);
  }
});

test('input that arrives during a key load stays in the socket, and is answered afterwards', async () => {
  const world = await coldWorld();
  const client = new PlainClient(world);
  client.send('GET k1');
  await world.scheduler.runFor(1);
  assert.ok(client.socket.isPaused());
  const chunk = encodeCommands(Array.from({ length: 2000 }, () => 'ECHO 12345678901234567890'));
  for (let n = 0; n < 50; n += 1) client.socket.push(chunk);
  await world.scheduler.runFor(1);
  assert.equal(client.socket.readableLength, 50 * chunk.length, 'not taken into the connection');
  assert.ok(client.replies.length === 0);
  await replies(world, client, 1 + 50 * 2000);
  assert.equal(client.replies[0], coldValueOf(1));
  assert.ok(client.replies.slice(1).every((reply) => reply === '12345678901234567890'));
});

for (const [where, options] of [
  ['on the thread pool', ON_THE_POOL],
  ['on the main thread', IN_THE_TURN],
] as const) {
  test(`every command that reads a damaged block ${where} gets DAMAGED, and has no effect`, async () => {
    const world = await coldWorld(options);
    const client = new PlainClient(world);
    const damaged = await damageOneBlock(world);
    const sound = damaged === 'k0' ? 'k1' : 'k0';
    client.send(`GET ${damaged}`, `SET ${damaged} new`, `SET ${damaged} new NX`, `TTL ${damaged}`, 'PING');
    client.send(`DEL ${sound} ${damaged}`, `EXISTS ${sound} ${damaged}`, `GET ${sound}`);
    await replies(world, client, 8);
    const codes = client.replies.map((reply) => reply.split(' ')[0]);
    const value = coldValueOf(Number(sound.slice(1)));
    const errors = ['DAMAGED', 'DAMAGED', 'DAMAGED', 'DAMAGED'];
    assert.deepEqual(codes, [...errors, 'PONG', 'DAMAGED', 'DAMAGED', value]);
    assert.match(client.replies[0] as string, /^DAMAGED table-\d{10}.*the key may exist.*torc fsck/);
    assert.equal(world.stopped, undefined);
  });

  test(`a failed disk read ${where} gives IOERR, and the next command reads again`, async () => {
    const world = await coldWorld(options);
    const client = new PlainClient(world);
    world.disk.faults.failAlways('read');
    client.send('GET k1', 'DEL k2 k3', 'SET k4 new', 'PING');
    await replies(world, client, 4);
    const codes = client.replies.map((reply) => reply.split(' ')[0]);
    assert.deepEqual(codes, ['IOERR', 'IOERR', 'IOERR', 'PONG']);
    world.disk.faults.heal();
    client.send('GET k1', 'EXISTS k2 k3', 'GET k4');
    await replies(world, client, 7);
    assert.deepEqual(client.replies.slice(4), [coldValueOf(1), '2', coldValueOf(4)]);
  });
}

/** Flips a bit in the table's data, and returns the key that can no longer be read. */
async function damageOneBlock(world: RespWorld): Promise<string> {
  const table = world.disk.list('').find((name) => name.startsWith('table-')) as string;
  world.disk.flipBit(table, DATA_BLOCK_OFFSET, 3);
  const probe = new PlainClient(world);
  probe.send(...Array.from({ length: KEYS }, (_, n) => `GET k${n}`));
  const answers = await replies(world, probe, KEYS);
  const damaged = answers.flatMap((reply, n) => (reply.startsWith('DAMAGED') ? [`k${n}`] : []));
  assert.equal(damaged.length, 1, 'a block holds one key');
  for (const [n, reply] of answers.entries()) if (`k${n}` !== damaged[0]) assert.equal(reply, coldValueOf(n));
  return damaged[0] as string;
}
