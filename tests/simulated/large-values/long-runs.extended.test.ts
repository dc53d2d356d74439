/** Large commands, transactions and scripts continue over many turns, on one node with virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { argsFromValues } from '@torc/commands/args';
import { encodeForwardedCommand } from '@torc/commands/routing/wire-format';
import { WaitingCommand } from '@torc/node/scheduling/waiting-command';
import { ForwardedCommandRunner } from '@torc/commands/routing/forwarded-command-runner';
import { KeyLockTimeSlicer } from '@torc/node/store/key-lock-time-slicer';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** `PlainClient` separates arguments by spaces, so a script's own spaces become tabs. */
function evalOf(source: string, ...keys: string[]): string {
  return ['EVAL', source.replaceAll(' ', '\t'), keys.length, ...keys].join(' ');
}

function words(count: number, word: (n: number) => string): string {
  return Array.from({ length: count }, (_, n) => word(n)).join(' ');
}

function start(world: RespWorld, ...commands: string[]): PlainClient {
  const client = new PlainClient(world, 64 * 1024 * 1024);
  client.send(...commands);
  return client;
}

async function answered(world: RespWorld, client: PlainClient, count: number): Promise<string[]> {
  assert.ok(await world.scheduler.runUntil(() => client.replies.length >= count, 70_000));
  return client.replies;
}

function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  return answered(world, start(world, ...commands), commands.length);
}

/** Every command that yields runs long, in tiny slices that take virtual time. */
async function worldWithSets(): Promise<RespWorld> {
  const world = await RespWorld.open({ always: ['tiny-slices', 'command-runs-long'] });
  for (const key of ['a', 'b']) await ask(world, `ZADD ${key} ${words(3000, (n) => `${n} ${key}${n}`)}`);
  return world;
}

/** Returns a function that gives the largest number of page lookups in one turn so far. */
function watchTurns({ clock, node }: RespWorld): () => number {
  const schedule = clock.onTurnEnd.bind(clock);
  let [counted, largest] = [node.pageLookups, 0];
  const count = (): number => {
    largest = Math.max(largest, node.pageLookups - counted);
    counted = node.pageLookups;
    return largest;
  };
  clock.onTurnEnd = (callback) =>
    schedule(() => {
      count();
      callback();
    });
  return count;
}

const UNION = ['MULTI', 'INCR n', 'ZUNIONSTORE out 2 a b', 'EXPIRE out 60', 'EXEC'];

test('a large transaction is invisible until it ends, and delays only writes to its keys', async () => {
  const world = await worldWithSets();
  const client = start(world, ...UNION);
  await world.scheduler.runFor(20);
  const writer = start(world, 'INCR n');
  assert.deepEqual(await ask(world, 'SET other 1', 'EXISTS n out', 'ZCARD a'), ['OK', '0', '3000']);
  assert.equal(world.node.keyLocks.all.length, 1);
  assert.deepEqual(writer.replies, []);
  assert.match((await answered(world, client, 5))[4] ?? '', /^\D*1\D+6000\D+1\D*$/);
  assert.deepEqual(await answered(world, writer, 1), ['2']);
  assert.deepEqual(await ask(world, 'ZCARD out', 'TYPE out'), ['6000', 'zset']);
});

test('INFO commandstats counts each command once when a transaction is restarted internally', async () => {
  const world = await worldWithSets();
  await ask(world, ...UNION);
  const [stats = ''] = await ask(world, 'INFO commandstats');
  for (const name of ['incr', 'zunionstore', 'expire', 'exec']) assert.match(stats, RegExp(`cmdstat_${name}:calls=1,`));
});

test('a long-running transaction delays writes to its watched keys, and aborts if one has changed', async () => {
  const world = await worldWithSets();
  const client = start(world, 'WATCH w', ...UNION);
  await world.scheduler.runFor(20);
  const writer = start(world, 'SET w 1', 'EXISTS out');
  assert.match((await answered(world, client, 6))[5] ?? '', /6000/);
  assert.deepEqual(await answered(world, writer, 2), ['OK', '1']);

  const late = start(world, 'WATCH w');
  await ask(world, 'SET w 2');
  late.send('MULTI', `RPUSH list ${words(10_000, String)}`, 'EXEC', 'EXISTS list');
  assert.deepEqual((await answered(world, late, 5)).slice(3), ['nothing', '0']);
});

test('a long-running command that fails in a transaction discards only its own writes', async () => {
  const world = await worldWithSets();
  await ask(world, `RPUSH list ${words(3000, String)}`, 'RPUSH list text');
  const replies = await ask(world, 'MULTI', ...UNION.slice(1, 3), 'SORT list STORE out', 'INCR n', 'EXEC');
  assert.match(replies[5] ?? '', /6000.*can't be converted into double.*2/s);
  assert.deepEqual(await ask(world, 'ZCARD out', 'GET n'), ['6000', '2']);
});

test('a transaction of 5000 commands runs over several event-loop turns, and its SELECT stays in effect', async () => {
  const world = await RespWorld.open();
  const queue = Array.from({ length: 5000 }, () => 'INCR n');
  const replies = await ask(world, 'MULTI', 'SELECT 1', ...queue, 'EXEC', 'GET n', 'SELECT 0', 'GET n');
  assert.deepEqual(replies.slice(-3), ['5000', 'OK', 'nothing']);
  assert.equal(world.probe.counts.get('command: runs in slices'), 1);
});

test('a large ZUNIONSTORE in a script is spread over many event-loop turns', async () => {
  const world = await worldWithSets();
  const largestTurn = watchTurns(world);
  const script = "redis.call('INCR', 'n') return redis.call('ZUNIONSTORE', 'out', 2, 'a', 'b')";
  assert.deepEqual(await ask(world, evalOf(script), 'GET n', 'ZCARD out'), ['6000', '1', '6000']);
  assert.equal(world.probe.counts.get('script: runs in a worker'), 1);
  assert.ok(largestTurn() < 1500, `${largestTurn()} page lookups in one turn`);
});

test('medium-sized commands of many clients are spread over several event-loop turns', async () => {
  const world = await RespWorld.open();
  for (let n = 0; n < 4; n += 1) await ask(world, `RPUSH list ${words(1000, () => 'e'.repeat(400))}`);
  const lookupsBefore = world.node.pageLookups;
  const largestTurn = watchTurns(world);
  const clients = Array.from({ length: 90 }, () => start(world, 'LPOS list absent'));
  for (const client of clients) assert.deepEqual(await answered(world, client, 1), ['nothing']);
  assert.ok(largestTurn() < (world.node.pageLookups - lookupsBefore) / 3, `${largestTurn()} page lookups in one turn`);
});

test('a large write is not starved by many clients that keep running long reads of its key', async () => {
  const world = await worldWithSets();
  const reads = Array.from({ length: 50 }, () => 'ZRANGE a 0 499');
  const readers = Array.from({ length: 12 }, () => start(world, ...reads));
  await world.scheduler.runFor(5);
  assert.deepEqual(await ask(world, 'ZUNIONSTORE a 2 a b'), ['6000']);
  assert.ok(readers.every(({ replies }) => replies.length < reads.length));
  for (const reader of readers) await answered(world, reader, reads.length);
});

for (const [clockName, workerRuns] of [
  ['monotonicMs', undefined],
  ['cpuMs', 1],
] as const) {
  const title =
    clockName === 'cpuMs' ? 'uses much CPU time moves to a worker' : 'is slow but uses no CPU stays on the main thread';
  test(`a script that ${title}`, async () => {
    const world = await RespWorld.open();
    const { clock, node } = world;
    const read = node.keyspace.read.bind(node.keyspace);
    let cpuMs = 0;
    clock.cpuMs = () => cpuMs;
    node.keyspace.read = (...args) => {
      clock.block(10);
      if (clockName === 'cpuMs') cpuMs += 10;
      return read(...args);
    };
    assert.deepEqual(await ask(world, evalOf("for i = 1, 20 do redis.call('GET', 'k') end return 1")), ['1']);
    assert.equal(world.probe.counts.get('script: runs in a worker'), workerRuns);
  });
}

for (const [order, queue] of [
  ['before', ['PERSIST k', 'ZUNIONSTORE out 2 a b']],
  ['after', ['ZUNIONSTORE out 2 a b', 'PERSIST k']],
] as const) {
  test(`a key read as expired is not revived by a transaction's PERSIST ${order} a slow command`, async () => {
    const world = await worldWithSets();
    await ask(world, 'SET k v PX 10');
    const client = start(world, 'MULTI', ...queue, 'EXEC');
    await world.scheduler.runFor(15);
    assert.deepEqual(await ask(world, 'GET k'), ['nothing']);
    assert.ok(world.node.keyLocks.any);
    await answered(world, client, 4);
    assert.deepEqual(await ask(world, 'GET k', 'ZCARD out'), ['nothing', '6000']);
  });
}

for (const [queue, read, expired] of [
  [['HPERSIST h FIELDS 1 f', 'ZUNIONSTORE out 2 a b'], 'HGET h f', 'nothing'],
  [['ZUNIONSTORE out 2 a b', 'HPERSIST h FIELDS 1 f'], 'HGET h f', 'nothing'],
  [['HEXPIRE h 1000 FIELDS 1 f', 'ZUNIONSTORE out 2 a b'], 'HLEN h', '1'],
] as const) {
  test(`a field that ${read} has found expired is not revived by ${queue.join('; ')}`, async () => {
    const world = await worldWithSets();
    await ask(world, 'HSET h other v', 'HSETEX h PX 10 FIELDS 1 f v');
    const client = start(world, 'MULTI', ...queue, 'EXEC');
    await world.scheduler.runFor(15);
    assert.deepEqual(await ask(world, read), [expired]);
    assert.ok(world.node.keyLocks.any);
    await answered(world, client, 4);
    assert.deepEqual(await ask(world, read, 'ZCARD out'), [expired, '6000']);
  });
}

test('a long transaction with HPERSIST is not restarted when another field of that hash expires', async () => {
  const world = await worldWithSets();
  await ask(world, 'HSETEX h EX 1000 FIELDS 1 kept v', 'HSETEX h PX 10 FIELDS 1 f v');
  const client = start(world, 'MULTI', 'HPERSIST h FIELDS 1 kept', 'ZUNIONSTORE out 2 a b', 'EXEC');
  await world.scheduler.runFor(15);
  assert.deepEqual(await ask(world, 'HLEN h'), ['1']);
  assert.deepEqual(
    world.node.keyLocks.all.map(({ isValid }) => isValid),
    [true],
  );
  assert.match((await answered(world, client, 4))[3] ?? '', /\b1\W+6000/);
});

test('a consistency level set inside a long-running transaction stays in effect after it', async () => {
  const world = await worldWithSets();
  const replies = await ask(
    world,
    'MULTI',
    'ZUNIONSTORE out 2 a b',
    'TORC.LEVEL WRITE all',
    'EXEC',
    'TORC.LEVEL READ one',
  );
  assert.match(replies[4] ?? '', /write\W+all/);
});

for (const [kind, command, reply] of [
  ['long read', 'ZINTERCARD 2 a a', '3000'],
  ['short write', 'EXPIRE a 1000', '1'],
] as const) {
  test(`a ${kind} is not starved by pipelines of long writes to its key`, async () => {
    const world = await worldWithSets();
    const writes = Array.from({ length: 20 }, () => `ZADD a ${words(300, (n) => `${n} a${n}`)} 1 a0`);
    const writers = Array.from({ length: 2 }, () => start(world, ...writes));
    await world.scheduler.runFor(2);
    assert.deepEqual(await ask(world, command), [reply]);
    assert.ok(writers.every(({ replies }) => replies.length < 5));
    for (const writer of writers) await answered(world, writer, writes.length);
  });
}

test('a large MSET begun as leader and retried in leaderless mode starts afresh instead of resuming', async () => {
  const world = await RespWorld.open();
  const { info } = world.server;
  const runner = new ForwardedCommandRunner(info, info.table);
  const body = encodeForwardedCommand(argsFromValues(['MSET', ...words(5000, (n) => `k${n} v`).split(' ')]), 0, 2);
  const waiting = runner.run(body, 0, 0);
  assert.ok(waiting instanceof WaitingCommand);
  await world.scheduler.settle(new Promise<void>((resolve) => (waiting.onResume = resolve)));
  assert.ok(world.node.keyLocks.any);
  const copies = world.node.keyLocks.open({});
  copies.run(() => assert.ok(!(runner.run(body, 0, 0, copies.keyspace) instanceof WaitingCommand)));
  assert.equal(world.node.engine.valueCount(0), 0);
});

for (const [kind, last] of [
  ['command', 'INCR n'],
  ['script', evalOf("return redis.call('INCR', 'n')")],
] as const) {
  test(`a long-running transaction aborts and writes nothing if a ${kind} in it hits a full disk`, async (t) => {
    const world = await worldWithSets();
    const { engine } = world.node;
    const client = start(world, 'MULTI', 'SET first 1', 'ZINTERCARD 2 a a', last, 'ZINTERCARD 2 a a', 'EXEC');
    await world.scheduler.runFor(5);
    const admit = t.mock.method(engine, 'admit', () => {
      admit.mock.restore();
      throw new Refusal('disk-full', 'the disk is full');
    });
    assert.match((await answered(world, client, 6))[5] ?? '', /^EXECABORT.*DISKFULL/);
    assert.deepEqual(await ask(world, 'EXISTS first n'), ['0']);
  });
}

test('a long run stops when its client is killed, and writes nothing', async () => {
  const world = await worldWithSets();
  const client = start(world, ...UNION);
  await world.scheduler.runUntil(() => world.node.keyLocks.any);
  client.socket.destroy();
  await world.scheduler.runFor(2);
  assert.ok(!world.node.keyLocks.any);
  await world.scheduler.runFor(10_000);
  assert.deepEqual(await ask(world, 'EXISTS n out'), ['0']);
});

test('a read is not starved by a pipeline of flushes', async () => {
  const world = await RespWorld.open();
  await ask(world, `MSET ${words(3000, (n) => `k${n} v`)}`);
  const flusher = start(world, ...Array.from({ length: 40 }, (_, n) => ['FLUSHDB', `SET round ${n}`]).flat());
  await world.scheduler.runUntil(() => world.node.keyLocks.any, 1000);
  assert.deepEqual(await ask(world, 'GET round'), ['0']);
  await answered(world, flusher, 80);
});

test('a short write is not starved by many long runs that lock its key one after another', async (t) => {
  // Each run pauses once. Tiny slices would take virtual time instead, in which any queue drains.
  const paused = new WeakSet<KeyLockTimeSlicer>();
  t.mock.getter(KeyLockTimeSlicer.prototype, 'isSliceOver', function (this: KeyLockTimeSlicer) {
    const isFirst = !paused.has(this);
    paused.add(this);
    return isFirst;
  });
  const world = await RespWorld.open({ always: ['command-runs-long'] });
  await ask(world, `ZADD source ${words(100, (n) => `${n} m${n}`)}`);
  const other = new PlainClient(world);
  const writers = Array.from({ length: 90 }, () => new PlainClient(world));
  const runs = (): number => world.probe.counts.get('command: runs in slices') ?? 0;
  const runsBefore = runs();
  for (const writer of writers) writer.send('ZUNIONSTORE a 1 source');
  assert.ok(await world.scheduler.runUntil(() => runs() === runsBefore + 5 && world.node.keyLocks.any, 1000));
  other.send('SET source string');
  assert.deepEqual(await answered(world, other, 1), ['OK']);
  for (const writer of writers) await answered(world, writer, 1);
  const earlierCount = writers.filter(({ replies }) => replies[0] === '100').length;
  assert.equal(earlierCount, 5);
});
