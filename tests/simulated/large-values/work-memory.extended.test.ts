/** Large work waits for memory in order, small work passes it, and only stalled clients are disconnected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_ARGS_BEFORE_TIME_SLICING } from '@torc/commands/slicing/sliced';
import { encodeCommands, PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const VALUE = 'v'.repeat(MIB);

const SMALL_BUDGET = { queuedBytes: 4 * MIB, receivingBytes: 2 * MIB, executionBytes: 2 * MIB, outputBytes: 3 * MIB };

async function open(options: RespWorldOptions = {}): Promise<RespWorld> {
  const world = await RespWorld.open({ workMemory: SMALL_BUDGET, hasLedger: false, ...options });
  await ask(world, `SET large ${VALUE}`, 'SET small s');
  return world;
}

async function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  const client = new PlainClient(world, 16 * MIB);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 1000), 'no reply in 1 s');
  return client.replies;
}

/** Clients that send the commands, and read nothing until they are told to. */
function slowReaders(world: RespWorld, count: number, ...commands: string[]): PlainClient[] {
  return Array.from({ length: count }, () => {
    const client = new PlainClient(world, 64 * KIB);
    client.socket.stall();
    client.send(...commands);
    return client;
  });
}

function sendInChunks({ socket }: PlainClient, bytes: Buffer): void {
  for (let at = 0; at < bytes.length; at += 64 * KIB) socket.push(bytes.subarray(at, at + 64 * KIB));
}

const answered = (clients: readonly PlainClient[]): number[] =>
  clients.flatMap(({ replies }, n) => (replies.length > 0 ? [n] : []));

function assertNothingHeld({ node: { workMemory } }: RespWorld): void {
  const { receiving, forwarding, execution, output, waiterCount } = workMemory;
  assert.deepEqual([receiving.bytes, forwarding.bytes, execution.bytes, output.bytes, waiterCount], [0, 0, 0, 0, 0]);
}

for (const [form, commands] of Object.entries({
  GET: ['GET large'],
  'a script': ["EVAL return(redis.call('GET',KEYS[1])) 1 large"],
  'a generated reply': ["EVAL return(string.rep('v',1048576)) 0"],
  'a paged string': ['GET paged'],
  'a list element': ['LINDEX list 0'],
})) {
  test(`large reads wait in order until earlier replies have been read: ${form}`, async () => {
    const world = await open();
    await ask(world, `RPUSH list ${VALUE}`, `SET paged ${VALUE}`, 'SETRANGE paged 0 v');
    const readers = slowReaders(world, 12, ...commands);
    await world.scheduler.runFor(500);
    assert.deepEqual(answered(readers), [0, 1, 2]);
    assert.deepEqual(await ask(world, 'GET small', 'INCR counter', 'TTL large'), ['s', '1', '-1']);
    assert.deepEqual(await ask(world, 'STRLEN large', 'GETBIT large 1', 'GETRANGE large 5 6'), [`${MIB}`, '1', 'vv']);
    for (const [n, reader] of readers.entries()) {
      const order = answered(readers);
      assert.ok(order.length > n && order.length <= n + 4 && order.at(-1) === order.length - 1, order.join());
      reader.socket.drain();
      await world.scheduler.runFor(500);
    }
    assert.ok(readers.every(({ replies }) => replies.length === 1 && replies[0] === VALUE));
    assert.deepEqual(world.cuts, []);
    assertNothingHeld(world);
  });
}

test('a reply that repeats a few small members waits like any other large read', async () => {
  const world = await open();
  await ask(world, `SADD set ${Array.from({ length: 10 }, (_, n) => String(n).repeat(3000)).join(' ')}`);
  const readers = slowReaders(world, 12, 'SRANDMEMBER set -400');
  await world.scheduler.runFor(500);
  assert.ok(answered(readers).length <= 4, answered(readers).join());
  for (const reader of readers) reader.socket.drain();
  await world.scheduler.runFor(2000);
  assert.equal(answered(readers).length, 12);
});

test('a transaction that waits for memory runs once, and checks its watched keys afterwards', async () => {
  const world = await open();
  const readers = slowReaders(world, 3, 'GET large');
  const [plain, watching] = [new PlainClient(world, 16 * MIB), new PlainClient(world, 16 * MIB)];
  await world.scheduler.runFor(100);
  plain.send('MULTI', 'INCR counter', 'GET large', 'EXEC');
  watching.send('WATCH small', 'MULTI', 'INCR counter', 'GET large', 'EXEC');
  await world.scheduler.runFor(100);
  assert.deepEqual(await ask(world, 'GET counter', 'SET small changed'), ['nothing', 'OK']);
  for (const { socket } of readers) socket.drain();
  await world.scheduler.runFor(100);
  assert.deepEqual([plain.replies.length, watching.replies.at(-1)], [4, 'nothing']);
  assert.deepEqual(await ask(world, 'GET counter'), ['1']);
  assertNothingHeld(world);
});

test('clients that have stopped reading are disconnected after two seconds, and one that reads is not', async () => {
  const world = await open();
  const [reading] = slowReaders(world, 1, ...Array.from({ length: 20 }, () => 'GET large')) as [PlainClient];
  const stopped = slowReaders(world, 30, 'GET large');
  await world.scheduler.runFor(1900);
  assert.deepEqual(world.cuts, []);
  for (let step = 0; step < 100; step += 1) {
    reading.socket.sip();
    await world.scheduler.runFor(100);
  }
  assert.deepEqual([reading.replies.length, reading.socket.destroyed], [20, false]);
  assert.ok(stopped.filter(({ socket }) => socket.destroyed).length >= 28, 'they do not take two seconds each');
  assert.ok(world.cuts.every(({ why }) => why === 'not-reading'));
});

test('long runs that overfill the output stage do not disconnect clients that are reading', async () => {
  const world = await open({ workMemory: {}, engine: { memoryBytes: 256 * MIB, memtableBytes: 64 * MIB } });
  for (let n = 0; n < 30; n += 1) await ask(world, `RPUSH list${` ${'v'.repeat(KIB)}`.repeat(1024)}`);
  const { output } = world.node.workMemory;
  const readers = slowReaders(world, 1, 'LRANGE list 0 -1');
  await world.scheduler.runFor(100);
  readers.push(...slowReaders(world, 4, 'LRANGE list 0 -1'));
  await world.scheduler.runFor(1000);
  assert.deepEqual(world.cuts, []);
  assert.ok(output.excessBytes > 96 * MIB, `the excess is only ${output.excessBytes} bytes`);
  await world.scheduler.runFor(3000);
  assert.ok(readers.filter(({ socket }) => socket.destroyed).length >= 4, 'those that never read are still evicted');
});

test('a client with NO-EVICT is disconnected last', async () => {
  const world = await open();
  const [kept] = slowReaders(world, 1, 'CLIENT NO-EVICT ON', 'GET large') as [PlainClient];
  const [first] = slowReaders(world, 2, 'GET large') as [PlainClient];
  await world.scheduler.runFor(3000);
  assert.deepEqual([kept.socket.destroyed, first.socket.destroyed, world.cuts.length], [false, true, 1]);
});

test('one client may keep an unread reply above the limit while no other work needs the memory', async () => {
  const world = await open();
  slowReaders(world, 1, 'MGET large large large large');
  await world.scheduler.runFor(10_000);
  assert.deepEqual(world.cuts, []);
});

for (const [form, commandsOf] of Object.entries({
  'one value': (n: number) => [`SET k${n} ${VALUE}`],
  'several values': (n: number) => [`MSET a${n} ${VALUE} b${n} ${VALUE} k${n} ${VALUE}`],
  'a transaction': (n: number) => [
    'MULTI',
    ...['a', 'b', 'c', 'd', 'k'].map((key) => `SET ${key}${n} ${VALUE}`),
    'EXEC',
  ],
})) {
  test(`concurrent large writes all finish in bounded memory: ${form}`, async () => {
    const world = await open({ engine: { memoryBytes: 64 * MIB, memtableBytes: 16 * MIB } });
    const { queued, receiving } = world.node.workMemory;
    const writers = Array.from({ length: 12 }, () => new PlainClient(world));
    const inputs = writers.map((_, n) => encodeCommands(commandsOf(n)));
    for (const [n, writer] of writers.entries()) sendInChunks(writer, inputs[n] as Buffer);
    let peakBytes = 0;
    const isDone = (): boolean => {
      peakBytes = Math.max(peakBytes, queued.bytes + receiving.bytes);
      return writers.every(({ replies }) => replies.length === commandsOf(0).length);
    };
    assert.ok(await world.scheduler.runUntil(isDone, 60_000));
    const largestBytes = (inputs[0] as Buffer).length;
    assert.ok(peakBytes <= 12 * 640 * KIB + 2 * MIB + 2 * largestBytes, `${peakBytes} bytes were held`);
    assert.deepEqual(await ask(world, 'EXISTS k0 k5 k11'), ['3']);
    assert.deepEqual(world.cuts, []);
    assertNothingHeld(world);
  });
}

test('clients that have stopped in the middle of a large command are disconnected when others need the memory', async () => {
  const world = await open();
  const stopped = Array.from({ length: 10 }, () => new PlainClient(world));
  for (const client of stopped) sendInChunks(client, encodeCommands([`SET half ${VALUE}`]).subarray(0, MIB - 1));
  await world.scheduler.runFor(100);
  const writer = new PlainClient(world);
  sendInChunks(writer, encodeCommands([`SET whole ${VALUE}`]));
  assert.ok(await world.scheduler.runUntil(() => writer.replies.length === 1, 8000));
  assert.deepEqual([writer.replies, new Set(world.cuts.map(({ why }) => why))], [['OK'], new Set(['half-sent'])]);
});

test('large commands of two consecutive event-loop turns move a bounded number of bytes', async () => {
  const world = await open({ workMemory: { turnBytes: 2 * MIB } });
  const readers = Array.from({ length: 12 }, () => new PlainClient(world, 16 * MIB));
  for (const reader of readers) reader.send('GET large');
  const counts = [0];
  const count = (): void => {
    counts.push(answered(readers).length);
    if (counts.at(-1) !== readers.length) world.clock.onTurnEnd(count);
  };
  world.clock.onTurnEnd(count);
  await world.scheduler.runFor(100);
  assert.equal(counts.at(-1), readers.length);
  assert.ok(
    counts.every((total, turn) => total - (counts[turn - 2] ?? 0) <= 2),
    counts.join(),
  );
});

test('a value on disk is delivered although it is read again after each wait', async () => {
  const engine = { memoryBytes: MIB, memtableBytes: 256 * KIB };
  const world = await open({ engine, always: ['read-on-the-pool'], disk: { faults: { laterMs: [5, 5] } } });
  for (const key of ['a', 'b', 'c', 'small']) {
    await ask(world, `SET ${key} ${VALUE}`);
    await world.scheduler.settle(world.node.flush());
  }
  const readers = ['a', 'b', 'c', 'large'].flatMap((key) => slowReaders(world, 3, `GET ${key}`));
  for (let step = 0; step < 20; step += 1) {
    await world.scheduler.runFor(100);
    for (const { socket } of readers) socket.sip();
  }
  assert.ok(readers.every(({ replies }) => replies[0] === VALUE));
  assertNothingHeld(world);
});

test('the memory of a waiting command is freed if its client leaves', async () => {
  const world = await open();
  const readers = slowReaders(world, 8, 'GET large');
  await world.scheduler.runFor(100);
  for (const { socket } of readers.toReversed()) socket.destroy();
  await world.scheduler.runFor(100);
  assertNothingHeld(world);
});

test('a long run is not overtaken for ever by the large commands that wait behind it', async () => {
  const world = await open({ workMemory: { turnBytes: MIB } });
  const readers = Array.from({ length: 4 }, () => new PlainClient(world, 64 * MIB));
  const counter = new PlainClient(world);
  const readCount = (): number => readers.flatMap(({ replies }) => replies).length;
  for (const reader of readers) reader.send(...Array.from({ length: 20 }, () => 'GET large'));
  await world.scheduler.runUntil(() => readCount() >= 4, 1000);
  counter.send(`EXISTS${' small'.repeat(MAX_ARGS_BEFORE_TIME_SLICING)}`);
  assert.ok(await world.scheduler.runUntil(() => world.probe.counts.has('command: runs in slices'), 1000));
  assert.ok(readCount() < 20, `it started after ${readCount()} reads`);
  await world.scheduler.runFor(1000);
  assert.deepEqual(counter.replies, [`${MAX_ARGS_BEFORE_TIME_SLICING}`]);
});

test('a connection that has a large buffer fills it, although it was waiting to queue more input', async () => {
  const world = await open();
  const { queued, receiving } = world.node.workMemory;
  const [client] = slowReaders(world, 1, 'GET large') as [PlainClient];
  const input = encodeCommands(['MULTI', `SET a ${'a'.repeat(300 * KIB)}`, `MSET b ${VALUE} c ${VALUE} d ${VALUE}`]);
  const [olderPipeline, olderCommand] = [queued.growingHolding(), receiving.growingHolding()];
  olderPipeline.set(MIB);
  olderCommand.set(SMALL_BUDGET.receivingBytes - 1);
  sendInChunks(client, input.subarray(0, 900 * KIB));
  await world.scheduler.runFor(100);
  olderPipeline.set(SMALL_BUDGET.queuedBytes);
  sendInChunks(client, input.subarray(900 * KIB));
  await world.scheduler.runFor(100);
  client.socket.drain();
  await world.scheduler.runFor(100);
  assert.deepEqual(client.replies.slice(1), ['OK', 'QUEUED']);
  olderCommand.release();
  await world.scheduler.runFor(100);
  assert.deepEqual([client.replies.slice(1), receiving.bytes], [['OK', 'QUEUED', 'QUEUED'], 0]);
});

test('a command that waits for memory counts its lookups once', async () => {
  const world = await open();
  const full = world.node.workMemory.output.hold(SMALL_BUDGET.outputBytes);
  const [single, transaction] = [new PlainClient(world), new PlainClient(world, 16 * MIB)];
  single.send(`GETSET small ${VALUE}`);
  transaction.send('MULTI', 'GET missing', 'GET large', 'EXEC');
  await world.scheduler.runFor(100);
  full.release();
  await world.scheduler.runFor(100);
  const { keyspaceHits, keyspaceMisses } = world.server.info.stats;
  assert.deepEqual([single.replies, keyspaceHits, keyspaceMisses], [['s'], 2, 1]);
});

/** Runs a command, and returns the most memory that it has held in the execution stage while it had a key lock. */
async function peakOfLongRun(world: RespWorld, command: string): Promise<number> {
  const { keyLocks, workMemory } = world.node;
  const client = new PlainClient(world, 16 * MIB);
  let peakBytes = 0;
  client.send(command);
  const isAnswered = (): boolean => {
    if (keyLocks.any) peakBytes = Math.max(peakBytes, workMemory.execution.bytes);
    return client.replies.length > 0;
  };
  assert.ok(await world.scheduler.runUntil(isAnswered, 60_000));
  return peakBytes;
}

test('a long run counts the copy of a string that it moves into pages, and the cold pages that it keeps', async () => {
  const engine = { memoryBytes: MIB, memtableBytes: 256 * KIB };
  const world = await open({ engine, always: ['read-on-the-pool', 'tiny-slices'] });
  await ask(world, `SET paged ${VALUE.repeat(3)}`);
  const movingBytes = await peakOfLongRun(world, 'SETRANGE paged 0 x');
  for (const key of ['a', 'b']) {
    await ask(world, `SET ${key} ${VALUE}`);
    await world.scheduler.settle(world.node.flush());
  }
  const readingBytes = await peakOfLongRun(world, 'GET paged');
  assert.ok(movingBytes >= 3 * MIB && readingBytes >= 2 * MIB, `${movingBytes} and ${readingBytes} bytes`);
  await world.scheduler.runFor(100);
  assertNothingHeld(world);
});

test('a client is not disconnected when its socket has finished one write and begins a larger one', async () => {
  const world = await open();
  const { output } = world.node.workMemory;
  let progressBytes = 10 * MIB;
  const reading = { session: { noEvict: false }, progressBytes: () => progressBytes, evict: () => true };
  output.holding(reading).set(SMALL_BUDGET.outputBytes);
  slowReaders(world, 1, 'GET large');
  await world.scheduler.runFor(500);
  for (progressBytes = 0; progressBytes < 3 * MIB; progressBytes += 100 * KIB) await world.scheduler.runFor(100);
  assert.equal(output.evictions, 0);
});

test('large writes do not wait for a flush while the disk is full', async () => {
  const world = await open({ engine: { memtableBytes: 64 * KIB } });
  // The log has room for these values, but no table has, because they do not compress.
  const value = (): string => Array.from({ length: 16 * KIB }, () => world.random.below(36).toString(36)).join('');
  const pairs = Array.from({ length: 256 }, (_, n) => `key${n} ${value()}`);
  await world.scheduler.settle(world.node.flush());
  world.fill(5 * MIB);
  assert.deepEqual(await ask(world, `MSET ${pairs.join(' ')}`), ['OK']);
  await world.scheduler.runFor(100);
  const { engine, workMemory } = world.node;
  assert.ok(engine.isFull);
  assert.ok(workMemory.admits({ stage: workMemory.forwarding, mayWrite: true, hasWaited: false }));
});
