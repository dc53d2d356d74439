/**
 * Tests that the cost of inserting a new key does not grow with the store. Cost is measured in block lookups and in
 * bytes written by compactions.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

/** The keys of the first test need more than twice the initial size of the engine-wide Bloom filter. */
const SETTINGS = { memoryBytes: 512 * 1024, memtableBytes: 48 * 1024, tableBytes: 1 << 20, blockBytes: 1024 };
const PART = 2000;

/** Returns the number of SSTable block lookups so far, including filter, index and data blocks. */
function asked({ parts: { cache } }: Engine): number {
  return cache.hits + cache.misses;
}

test('as the store grows, inserting a new key reads under 0.05 blocks and write amplification stays low', async () => {
  const world = new World();
  const engine = await world.open(SETTINGS);
  const blocks: number[] = [];
  let again = 0;
  let runs = 0;
  for (let part = 0; part < 10; part += 1) {
    const before = asked(engine);
    for (let n = 0; n < PART; n += 1) {
      put(engine, keyOf(`key ${part * PART + n}`), recordOf(part * PART + n + 1, 'a value'));
      if (n % 100 === 99) await world.scheduler.runFor(5);
      runs = Math.max(runs, engine.parts.versionSet.current.runs.length);
    }
    blocks.push((asked(engine) - before) / PART);
    await world.scheduler.settle(engine.compact());
    const { compactor, flusher } = engine.parts;
    again += compactor.bytesOut / flusher.flushedBytes / 10;
  }
  assert.ok(runs >= 4, `only ${runs} runs: nothing is shown`);
  assert.ok(Math.max(...blocks) < 0.05, `blocks asked for a new key: ${blocks.join(' ')}`);
  assert.ok(again < 1.5, `on average ${again} times as much was written by compactions as by flushes`);
  for (let n = 0; n < 10 * PART; n += 997) assert.equal(readValue(engine, `key ${n}`), 'a value');
});

test('after a restart, keys of both old and newly flushed tables are found', async () => {
  const world = new World();
  const first = await world.open(SETTINGS);
  for (let n = 0; n < PART; n += 1) put(first, keyOf(`key ${n}`), recordOf(n + 1, 'old'));
  await world.scheduler.settle(first.flush());
  await world.scheduler.settle(first.close());
  world.restart('dropped');
  const engine = await world.open(SETTINGS);
  for (let n = 0; n < PART; n += 1) put(engine, keyOf(`more ${n}`), recordOf(PART + n + 1, 'new'));
  await world.scheduler.settle(engine.flush());
  const { current } = engine.parts.versionSet;
  assert.deepEqual([current.runs.length, current.unfilteredRuns.length], [2, 1]);
  for (let n = 0; n < PART; n += 7) {
    assert.deepEqual(
      [`key ${n}`, `more ${n}`, `none ${n}`].map((key) => readValue(engine, key)),
      ['old', 'new', undefined],
    );
  }
});

test('keys in tables and in a frozen memtable are found right after a lookup of an absent key', async () => {
  const world = new World();
  const engine = await world.open(SETTINGS);
  put(engine, keyOf('in a table'), recordOf(1, 'one'));
  await world.scheduler.settle(engine.flush());
  put(engine, keyOf('frozen'), recordOf(2, 'two'));
  const flushed = engine.flush();
  assert.equal(engine.parts.memtables.frozen.length, 1);
  const values = ['none', 'none', 'frozen', 'none', 'in a table'].map((key) => readValue(engine, key));
  assert.deepEqual(values, [undefined, undefined, 'two', undefined, 'one']);
  await world.scheduler.settle(flushed);
});
