/** Tests the life of the tables' summaries in an engine: their files, their memory, and faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { summaryName, summaryNumbers, tableName, tableNumbers } from '../../src/sstable/names.ts';
import { HeldJobs } from '../support/held-jobs.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

/** Each key has a block of its own, so each run is large enough for a summary. */
const SETTINGS = { blockBytes: 1, memtableBytes: 1 << 20 };
const RUN_KEYS = 70;

async function writeRun(world: World, engine: Engine, run: number): Promise<void> {
  for (let n = run * RUN_KEYS; n < (run + 1) * RUN_KEYS; n += 1) put(engine, keyOf(`k${n}`), recordOf(n + 1, `v${n}`));
  await world.scheduler.settle(engine.flush());
  await world.scheduler.runFor(50);
}

async function withThreeRuns(): Promise<{ readonly world: World; readonly engine: Engine }> {
  const world = new World();
  const engine = await world.open(SETTINGS);
  for (let run = 0; run < 3; run += 1) await writeRun(world, engine, run);
  return { world, engine };
}

function assertValues(engine: Engine, runs = 3): void {
  for (let n = 0; n < runs * RUN_KEYS; n += 1) assert.equal(readValue(engine, `k${n}`), `v${n}`);
}

function summarizedRuns({ parts }: Engine): boolean[] {
  return parts.versionSet.current.runs.map(({ tables }) => tables.every(({ table }) => table.summary !== undefined));
}

test('a summary file is deleted with its table, also if the engine has not loaded it', async () => {
  const { world } = await withThreeRuns();
  assert.deepEqual(summaryNumbers(world.names()), tableNumbers(world.names()));
  world.restartProcess();
  const engine = await world.open({ ...SETTINGS, memoryBytes: 1 << 20 });
  assert.deepEqual(summarizedRuns(engine), [false, false, false]);
  await world.scheduler.settle(engine.parts.compactor.compactFully({}));
  await world.scheduler.runFor(50);
  assert.deepEqual(summaryNumbers(world.names()), []);
});

test('a table that is merged while its summary is being built leaves no file and no memory behind', async () => {
  const world = new World();
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, SETTINGS);
  jobs.holdsNext = 'summary';
  for (let run = 0; run < 3; run += 1) await writeRun(world, engine, run);
  const first = engine.parts.versionSet.current.runs.at(-1)?.tables[0]?.table;
  await world.scheduler.settle(engine.parts.compactor.compactFully({}));
  jobs.releaseAll();
  await world.scheduler.runFor(50);
  assert.ok(first !== undefined && first.summary === undefined);
  assert.deepEqual(summarizedRuns(engine), [true]);
  assert.deepEqual(summaryNumbers(world.names()), [...engine.parts.manifest.contents.tables.keys()]);
});

test('a start loads the intact summaries, rebuilds a damaged one, and deletes one without a table', async () => {
  const { world } = await withThreeRuns();
  const numbers = tableNumbers(world.names());
  world.disk.flipBit(summaryName(numbers[1] as number), 60, 1);
  world.disk.create(summaryName(999)).close();
  world.restartProcess();
  const engine = await world.open(SETTINGS);
  assert.deepEqual(summarizedRuns(engine), [true, false, true]);
  assertValues(engine);
  await world.scheduler.runFor(50);
  assert.deepEqual(summaryNumbers(world.names()), numbers);
  world.restartProcess();
  assert.deepEqual(summarizedRuns(await world.open(SETTINGS)), [true, true, true]);
});

test('when memory gets short, the oldest runs lose their summaries first, and get them back later', async () => {
  const { world, engine } = await withThreeRuns();
  const { budget, summaries } = engine.parts;
  assert.ok(budget.report().pinnedBytes > summaries.loadedBytes);
  engine.lendMemory(budget.maxPinnedBytes - budget.report().pinnedBytes + 1);
  assert.deepEqual(summarizedRuns(engine), [true, true, false]);
  assertValues(engine);
  engine.lendMemory(0);
  await world.scheduler.runFor(50);
  assert.deepEqual(summarizedRuns(engine), [true, true, true]);
});

test('on a nearly full disk, a summary is kept only in memory', async () => {
  const world = new World();
  const engine = await world.open(SETTINGS);
  world.disk.capacityBytes = world.disk.usedBytes() + 200_000;
  await writeRun(world, engine, 0);
  assert.deepEqual([summarizedRuns(engine), summaryNumbers(world.names())], [[true], []]);
});

test('a table with a damaged filter gets no summary, and the other tables do', async () => {
  const { world, engine } = await withThreeRuns();
  const table = engine.parts.versionSet.current.runs[0]?.tables[0]?.table;
  assert.ok(table !== undefined);
  for (const number of summaryNumbers(world.names())) world.disk.remove(summaryName(number));
  world.disk.flipBit(tableName(table.number), Buffer.from(table.topIndex).readUInt32LE(0), 0);
  world.restartProcess();
  const reopened = await world.open(SETTINGS);
  await world.scheduler.settle(reopened.parts.summaries.settle());
  assert.deepEqual(summarizedRuns(reopened), [false, true, true]);
});
