/** Tests that the engine-wide Bloom filter comes to cover the tables from before a restart, and misses no key. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { BlockedBloomFilter } from '../../src/filter/blocked-bloom-filter.ts';
import { tableName, tableNumbers } from '../../src/sstable/names.ts';
import { HeldJobs } from '../support/held-jobs.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const SETTINGS = { memoryBytes: 1 << 20 };
const OLD_KEYS = Array.from({ length: 600 }, (_, n) => `old ${n}`);

/** Returns a world that has been restarted with three sorted runs. */
async function restarted(): Promise<World> {
  const world = new World();
  const engine = await world.open(SETTINGS);
  for (const [n, name] of OLD_KEYS.entries()) {
    put(engine, keyOf(name, n % 2), recordOf(n + 1, 'old'));
    if (n % 200 === 199) await world.scheduler.settle(engine.flush());
  }
  await world.scheduler.settle(engine.close());
  world.restart('dropped');
  return world;
}

/** Writes and flushes 100 keys, and returns the number of sorted runs that the writes searched. */
async function write(world: World, engine: Engine, prefix: string, step = 1): Promise<number> {
  const before = engine.parts.lookup.runSearches;
  for (let n = 0; n < 100; n += 1) put(engine, keyOf(`${prefix} ${step * n}`), recordOf(1000 + n, 'old'));
  await world.scheduler.settle(engine.flush());
  await world.scheduler.runFor(100);
  return engine.parts.lookup.runSearches - before;
}

function missingKeys(engine: Engine): string[] {
  return OLD_KEYS.filter((name, n) => readValue(engine, keyOf(name, n % 2)) !== 'old');
}

test('after a restart, new keys search the old runs only until their keys are loaded into the filter', async () => {
  const world = await restarted();
  const engine = await world.open(SETTINGS);
  assert.deepEqual([await write(world, engine, 'a'), await write(world, engine, 'b')], [300, 0]);
  assert.deepEqual(missingKeys(engine), []);
});

test('no table is loaded into the filter while only existing keys are written', async () => {
  const world = await restarted();
  await write(world, await world.open(SETTINGS), 'old', 2);
  assert.equal(world.probe.counts.get('key-filter-loaded'), undefined);
});

test('a table with a damaged block stays outside the filter, and the other tables are loaded', async () => {
  const world = await restarted();
  const damaged = Math.max(...tableNumbers(world.names()));
  world.disk.flipBit(tableName(damaged), 100, 3);
  const engine = await world.open(SETTINGS);
  for (let n = 0; n < 300; n += 1) readValue(engine, keyOf(`absent ${n}`, 2));
  put(engine, keyOf('new', 2), recordOf(1000, 'new'));
  await world.scheduler.settle(engine.flush());
  await world.scheduler.runFor(100);
  const { unfilteredRuns } = engine.parts.versionSet.current;
  assert.deepEqual(
    unfilteredRuns.map(({ tables }) => tables[0]?.table.number),
    [damaged],
  );
});

test('a table that was loaded into a filter that has since been replaced is loaded again', async () => {
  const world = await restarted();
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, SETTINGS);
  jobs.holdsNext = 'filter';
  await write(world, engine, 'a');
  const { versionSet } = engine.parts;
  const replaced = versionSet.filterForNextTable();
  new Uint8Array(replaced.buffer).fill(0xff);
  assert.equal(new BlockedBloomFilter(versionSet.filterForNextTable().buffer).setShare, 0);
  assert.equal(jobs.held.length, 1);
  jobs.releaseAll();
  await write(world, engine, 'b');
  assert.equal(versionSet.current.unfilteredRuns.length, 0);
  assert.deepEqual(missingKeys(engine), []);
  assert.equal(readValue(engine, 'a 1'), 'old');
});

test('memory that the filter takes for a merge is charged to the budget before the merge ends', async () => {
  const world = await restarted();
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, SETTINGS);
  jobs.holdsNext = 'compact';
  const compacted = engine.parts.compactor.compactFully({});
  await world.scheduler.runUntil(() => jobs.held.length === 1, 1000);
  const filterBytes = engine.parts.versionSet.current.keyFilter.sizeBytes;
  assert.ok(filterBytes > 0 && engine.parts.budget.report().pinnedBytes > filterBytes);
  jobs.releaseAll();
  assert.equal(await world.scheduler.settle(compacted), 'done');
});
