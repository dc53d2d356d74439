/** Tests point reads on a data set that is much larger than the block cache. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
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
