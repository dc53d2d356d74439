/** Tests the shape of compaction in a store that only grows, and that the store's size alone throttles no write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { HeldJobs } from '../support/held-jobs.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

/** A wide merge takes six runs. One key fills a memtable. */
const SETTINGS = { tierRuns: 2, memtableBytes: 1200, memoryBytes: 1 << 20, codec: 0, bottomCodec: 0 } as const;
const VALUE = 'v'.repeat(1000);

/** Flushes new keys one by one, until the engine has `keys` of them. */
async function growTo(world: World, engine: Engine, keys: number): Promise<void> {
  for (let n = engine.valueCount(0); n < keys; n += 1) {
    put(engine, keyOf(`key ${n}`), recordOf(n + 1, VALUE));
    await world.scheduler.settle(engine.flush());
    await world.scheduler.runFor(50);
  }
}

/** Grows the store to `keys`, where a merge of six-key runs is due, and holds that merge back. */
async function holdLargeMerge(world: World, engine: Engine, jobs: HeldJobs, keys: number): Promise<void> {
  await growTo(world, engine, keys - 1);
  // The next flush completes the first tier, whose merge completes the second.
  jobs.holdsNext = 'compact';
  await growTo(world, engine, keys);
  jobs.holdsNext = 'compact';
  jobs.releaseAll();
}

function keysPerRun({ parts }: Engine): number[] {
  return parts.versionSet.current.runs.map(({ tables }) =>
    tables.reduce((sum, { placed }) => sum + placed.meta.entries, 0),
  );
}

test('a growing store rewrites a key once per tier, and many settled runs throttle no write', async () => {
  const world = new World();
  const engine = await world.open(SETTINGS);
  await growTo(world, engine, 215);
  assert.deepEqual(
    keysPerRun(engine),
    [1, 6, 36].flatMap((keys) => [keys, keys, keys, keys, keys]),
  );
  assert.ok(engine.parts.compactor.bytesIn < 2 * 215 * VALUE.length);
  assert.equal(engine.log.throttledMs, 0);
});

for (const [kind, keys] of [
  ['merge of a tier', 72],
  ['full compaction', 36],
] as const) {
  test(`during a long ${kind}, newer runs are merged, and exclusive work waits for both`, async () => {
    const world = new World();
    const jobs = new HeldJobs();
    const engine = await jobs.open(world, SETTINGS);
    await holdLargeMerge(world, engine, jobs, keys);
    await growTo(world, engine, keys + 17);
    assert.deepEqual(keysPerRun(engine).slice(0, 13), [1, 1, 1, 1, 1, 6, 6, 6, 6, 6, 6, 6, 6]);
    assert.equal(engine.log.throttledMs, 0);

    jobs.holdsNext = 'compact';
    await growTo(world, engine, keys + 18);
    const exclusive = engine.parts.compactor.exclusively(() => Promise.resolve(keysPerRun(engine).slice(0, 4)));
    jobs.held.shift()?.();
    await world.scheduler.runFor(50);
    jobs.releaseAll();
    assert.deepEqual(await world.scheduler.settle(exclusive), [6, 6, 6, 36]);

    world.restart('dropped');
    const reopened = await world.open(SETTINGS);
    assert.equal(reopened.valueCount(0), keys + 18);
    for (let n = 0; n < keys + 18; n += 1) assert.equal(readValue(reopened, `key ${n}`), VALUE);
  });
}

for (const [code, retryMs] of [
  ['io', 1000],
  ['full', 30_000],
] as const) {
  test(`a concurrent merge that fails with the disk error '${code}' is retried during the large merge`, async () => {
    const world = new World({ capacityBytes: 1 << 30 });
    const jobs = new HeldJobs();
    const engine = await jobs.open(world, SETTINGS);
    await holdLargeMerge(world, engine, jobs, 36);
    await growTo(world, engine, 41);
    put(engine, keyOf('key 41'), recordOf(42, VALUE));
    await world.scheduler.settle(engine.flush());
    world.disk.faults.failNth('create', 1, code);
    await world.scheduler.runFor(50);
    assert.deepEqual(keysPerRun(engine), [1, 1, 1, 1, 1, 1, 6, 6, 6, 6, 6, 6]);

    await world.scheduler.runFor(retryMs);
    // A merge that ran out of space waits for the next flush.
    if (code === 'full') await growTo(world, engine, 43);
    assert.deepEqual(keysPerRun(engine), [code === 'full' ? 7 : 6, 6, 6, 6, 6, 6, 6]);
    assert.equal(world.probe.counts.get('compaction-failed'), 1);
    assert.equal(jobs.held.length, 1);
  });
}

test('concurrent merges share the compaction rate', async (t) => {
  const world = new World();
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, { ...SETTINGS, compactionBytesPerSecond: 1e9 });
  engine.parts.control.rates.share = (): number => 0.5;
  const setRate = t.mock.method(engine.parts.control, 'setRate');
  const ratePerMerge = (): number | undefined => setRate.mock.calls.at(-1)?.arguments[1];
  await holdLargeMerge(world, engine, jobs, 36);
  await growTo(world, engine, 41);
  assert.equal(ratePerMerge(), 5e8);

  jobs.holdsNext = 'compact';
  await growTo(world, engine, 42);
  assert.equal(ratePerMerge(), 2.5e8);

  jobs.held.pop()?.();
  await world.scheduler.runFor(1000);
  assert.equal(ratePerMerge(), 5e8);
});

test('if an output table of a merge cannot be opened, the others are closed again', async () => {
  const world = new World();
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, { ...SETTINGS, tableBytes: 2000 });
  jobs.holdsNext = 'compact';
  await growTo(world, engine, 6);
  const { pinnedBytes } = engine.parts.versionSet;
  world.disk.faults.failNth('open', 2);
  jobs.releaseAll();
  await world.scheduler.runFor(50);
  assert.equal(world.probe.counts.get('compaction-failed'), 1);
  assert.equal(engine.parts.versionSet.pinnedBytes, pinnedBytes);
});

test('writes are throttled once a tier has more runs than two merges take', async () => {
  const world = new World();
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, SETTINGS);
  jobs.holdsNext = 'compact';
  await growTo(world, engine, 12);
  assert.equal(engine.pressure, 0);
  await growTo(world, engine, 13);
  assert.ok(engine.pressure > 0);
  for (let n = 0; n < 2; n += 1) put(engine, keyOf(`more ${n}`), recordOf(100 + n, VALUE));
  await world.scheduler.runFor(1000);
  assert.ok(engine.log.throttledMs > 0);
});
