/** Tests point reads on a data set that is much larger than the block cache. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BlockRequest } from '../../src/cursor.ts';
import type { Engine } from '../../src/engine.ts';
import { LOOKUP_NEEDS_DISK_READ, LookupProgress } from '../../src/read/lookup.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const KEYS = 600;

const name = (n: number): string => `key ${n}`;
const valueOf = (n: number): string => `${n} `.repeat(120);

/** Opens an engine with one key per block, and fills its cache by reading every block once. */
async function withFullCache(): Promise<Engine> {
  const world = new World();
  const options = { blockBytes: 256, memoryBytes: 2 * 1024 * 1024, memtableBytes: 1024 * 1024 };
  const first = await world.open(options);
  for (let n = 0; n < KEYS; n += 1) put(first, keyOf(name(n)), recordOf(n + 1, valueOf(n)));
  await world.scheduler.settle(first.flush());
  await world.scheduler.settle(first.close());
  world.restartProcess();
  const engine = await world.open(options);
  for (let n = 0; n < KEYS; n += 1) read(engine, n);
  return engine;
}

/** Reads key `n`, bypassing the record cache. */
function read(engine: Engine, n: number): RecordView {
  const view = new RecordView();
  assert.ok(engine.withLoaded(() => engine.readForWrite(keyOf(name(n)), view)));
  return view;
}

test('a full cache admits a block only on its second read', async () => {
  const engine = await withFullCache();
  const { blocks, cache } = engine.parts;
  assert.equal(cache.evictions, 0);
  const before = blocks.diskReads;
  for (let times = 0; times < 5; times += 1) read(engine, KEYS / 2);
  assert.equal(blocks.diskReads - before, 2);
  assert.ok(cache.evictions > 0);
});

test('a record read from an uncached block is not overwritten by the next read', async () => {
  const engine = await withFullCache();
  const { bytes, start, end } = read(engine, KEYS / 2);
  const copy = bytes.slice(start, end);
  assert.equal(readValue(engine, name(KEYS / 2 + 1)), valueOf(KEYS / 2 + 1));
  assert.deepEqual(bytes.subarray(start, end), copy);
});

/** Opens an engine with a slow disk, in which only the oldest of three runs has the key `old`. */
async function withOldKey(): Promise<{ readonly world: World; readonly engine: Engine }> {
  const world = new World({ cruelty: 1 });
  const first = await world.open();
  for (const key of ['old', 'newer', 'newest']) {
    put(first, keyOf(key), recordOf(1, key));
    await world.scheduler.settle(first.flush());
  }
  await world.scheduler.settle(first.close());
  world.restartProcess();
  return { world, engine: await world.open() };
}

test('after a disk read, a lookup continues at the run that needed it', async () => {
  const { world, engine } = await withOldKey();
  const { lookup } = engine.parts;
  await world.scheduler.settle(engine.load([keyOf('old')], new RecordView()));
  assert.ok(lookup.diskReads > 0);
  assert.equal(lookup.runSearches, 3 + lookup.diskReads);
});

test('a lookup that continues finds a record that was flushed during its disk read', async () => {
  const { world, engine } = await withOldKey();
  const [key, view, progress] = [keyOf('old'), new RecordView(), new LookupProgress()];
  assert.equal(engine.parts.lookup.peekAgain(key, view, progress), LOOKUP_NEEDS_DISK_READ);
  // The second flush takes the first one's memtable out of memory.
  for (const name of ['old', 'other']) {
    put(engine, keyOf(name), recordOf(2, 'replaced'));
    await world.scheduler.settle(engine.flush());
  }
  const { blocks, lookup } = engine.parts;
  while (lookup.peekAgain(key, view, progress) === LOOKUP_NEEDS_DISK_READ) blocks.loadNow(lookup.wants as BlockRequest);
  assert.match(Buffer.from(view.bytes.subarray(view.start, view.end)).toString(), /replaced$/);
});
