/** Tests records that have a memtable chunk and a table block of their own, with the pool of large buffers enabled. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { largeBuffers } from '@torc/base/large-buffers';
import { NeedsDisk } from '../../src/read/needs-disk.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { CHUNK_BYTES, ChunkPool } from '../../src/memtable/chunk-pool.ts';
import { keyOf, put, readRecord, readValue, recordOf, World } from '../support/world.ts';

largeBuffers.enable({ setTimer: () => {}, collectGarbage: () => {}, externalBytes: () => 0 });

const LARGE = randomBytes(600_000).toString('base64');

test('a record that exceeds eight memtables neither blocks nor throttles other writes', async () => {
  const world = new World({ jobMs: [3000, 3000] });
  const engine = await world.open({ memtableBytes: 64 * 1024 });
  put(engine, keyOf('large'), recordOf(1, LARGE));
  await world.scheduler.runFor(100);
  assert.equal(engine.parts.memtables.frozen.length, 1);
  put(engine, keyOf('small'), recordOf(2, 'v'));
  assert.equal(engine.pressure, 0);
});

test('a small record is read without its large neighbours', async () => {
  const world = new World();
  const engine = await world.open({ codec: 0 });
  for (let n = 0; n < 12; n += 1) put(engine, keyOf(`key ${n}`), recordOf(n + 1, n % 3 === 0 ? LARGE : 'v'));
  await world.scheduler.settle(engine.flush());
  engine.parts.memtables.releaseLastFlushed();
  for (let n = 0; n < 12; n += 1) if (n % 3 > 0) assert.equal(readValue(engine, keyOf(`key ${n}`)), 'v');
  assert.ok(engine.parts.blocks.diskBytes < 10_000, `${engine.parts.blocks.diskBytes} bytes were read`);
});

/** Opens an engine whose records are only in its one table, and too large for its caches. */
async function withRecordsOnDisk(world: World, values: readonly string[]) {
  const engine = await world.open({ codec: 0, bottomCodec: 0, memoryBytes: 1 << 16, tableBytes: 1 << 26 });
  for (const [n, value] of values.entries()) put(engine, keyOf(`key ${n}`), recordOf(n + 1, value));
  await world.scheduler.settle(engine.flush());
  engine.parts.memtables.releaseLastFlushed();
  return engine;
}

test('an event-loop turn that reads a large block is followed by one without reads', async () => {
  const world = new World();
  const engine = await withRecordsOnDisk(world, [LARGE, LARGE]);
  readValue(engine, keyOf('key 0'));
  const mayRead: boolean[] = [];
  const look = () => {
    if (mayRead.push(engine.parts.blocks.mayBlock) < 2) world.clock.onTurnEnd(look);
  };
  world.clock.onTurnEnd(look);
  await world.turn();
  assert.deepEqual(mayRead, [false, true]);
});

test('a waiting read is served although every event-loop turn has a blocking read of a large block', async () => {
  const world = new World();
  const engine = await withRecordsOnDisk(world, [LARGE]);
  let [turns, servedInTurn] = [0, 0];
  const readInEachTurn = () => {
    turns += 1;
    engine.withLoaded(() => readValue(engine, keyOf('key 0')));
    if (turns === 2) engine.parts.blocks.readSoon(() => (servedInTurn = turns));
    if (turns < 20) world.clock.onTurnEnd(readInEachTurn);
  };
  readInEachTurn();
  await world.scheduler.runFor(100);
  assert.ok(servedInTurn >= 2 && servedInTurn <= 4, `turn ${servedInTurn}`);
});

test('a large record is read from disk once in an event-loop turn, and is not kept beyond it', async () => {
  const world = new World();
  const engine = await withRecordsOnDisk(world, [LARGE]);
  const countReads = () => {
    for (let n = 0; n < 3; n += 1) assert.ok(readValue(engine, keyOf('key 0')) === LARGE);
    return Math.floor(engine.parts.blocks.diskBytes / LARGE.length);
  };
  assert.equal(countReads(), 1);
  await world.turn();
  assert.equal(countReads(), 2);
});

test('the thread pool reads a block of several parts, and detects damage in any of them', async () => {
  const value = LARGE.repeat(7);
  for (const damagedAt of [undefined, 1000, 3_000_000, value.length - 1000]) {
    const world = new World({ cruelty: 1 });
    const engine = await withRecordsOnDisk(world, [value]);
    const table = world.names().find((name) => name.startsWith('table-')) as string;
    if (damagedAt !== undefined) world.disk.flipBit(table, damagedAt, 0);
    const loaded = engine.load([keyOf('key 0')], new RecordView());
    const read = world.scheduler.settle(loaded.then(() => readValue(engine, keyOf('key 0'))));
    if (damagedAt === undefined) assert.ok((await read) === value);
    else await assert.rejects(read, DamageError);
  }
});

test('merges of large, compressible and small records keep the newest value of each key', async () => {
  const world = new World();
  const engine = await world.open({ tierRuns: 2, codec: 1, bottomCodec: 1 });
  const newest = new Map<string, string>();
  for (let n = 0; n < 32; n += 1) {
    const name = `key ${(n * 5) % 11}`;
    newest.set(name, `${n} ${[LARGE + LARGE, LARGE, 'z'.repeat(700_000), 'small'][n % 4]}`);
    put(engine, keyOf(name), recordOf(n + 1, newest.get(name)));
    if (n % 4 < 3) continue;
    await world.scheduler.settle(engine.flush());
    await world.scheduler.settle(engine.compact());
  }
  assert.ok(engine.parts.compactor.bytesIn > 0);
  engine.parts.memtables.releaseLastFlushed();
  for (const [name, value] of newest) {
    assert.ok(Buffer.from(value).equals(readRecord(engine, keyOf(name))?.siblings[0]?.value ?? Buffer.alloc(0)), name);
  }
});

test('a merge of many runs holds one large input block at a time, also if small records follow them', async (t) => {
  const world = new World();
  const engine = await world.open({ tierRuns: 20, blockBytes: 4096, codec: 0, bottomCodec: 0 });
  for (let run = 0; run < 10; run += 1) {
    put(engine, keyOf(`large ${run}`), recordOf(run + 1, LARGE.repeat(3)));
    for (let n = 0; n < 30; n += 1) put(engine, keyOf(`small ${run} ${n}`), recordOf(run + 1, 'v'));
    await world.scheduler.settle(engine.flush());
  }
  const lent = new Set<Uint8Array>();
  const [take, give] = [largeBuffers.take.bind(largeBuffers), largeBuffers.give.bind(largeBuffers)];
  let maxLent = 0;
  t.mock.method(largeBuffers, 'take', (length: number) => {
    const bytes = take(length);
    if (length > LARGE.length) maxLent = Math.max(maxLent, lent.add(bytes).size);
    return bytes;
  });
  t.mock.method(largeBuffers, 'give', (bytes: Uint8Array) => {
    lent.delete(bytes);
    give(bytes);
  });
  await world.scheduler.settle(engine.parts.compactor.compactFully({}));
  assert.equal(maxLent, 3, 'the input block, the output block and the write buffer');
});

test('a large chunk is reused, never as a regular one, until regular chunks need its share of the limit', () => {
  const pool = new ChunkPool(CHUNK_BYTES);
  const first = pool.takeLarge(CHUNK_BYTES);
  pool.give([first]);
  assert.notEqual(pool.take().buffer, first.buffer);
  const second = pool.takeLarge(CHUNK_BYTES - 100);
  assert.equal(second.buffer, first.buffer);
  pool.give([second]);
  for (let n = 0; n < 55; n += 1) pool.take();
  assert.notEqual(pool.takeLarge(CHUNK_BYTES).buffer, first.buffer);
});

test('a very large block is read on the thread pool even from a fast disk, and once for all its readers', async () => {
  const world = new World();
  const value = LARGE.repeat(7);
  const engine = await withRecordsOnDisk(world, [value]);
  const key = keyOf('key 0');
  assert.ok(engine.parts.blocks.mayBlock);
  assert.throws(() => engine.read(key, new RecordView()), NeedsDisk);
  const reads = [1, 2, 3].map(() => engine.load([key], new RecordView()).then(() => readValue(engine, key) === value));
  assert.deepEqual(await world.scheduler.settle(Promise.all(reads)), [true, true, true]);
  assert.equal(Math.floor(engine.parts.blocks.diskBytes / value.length), 1);
});
