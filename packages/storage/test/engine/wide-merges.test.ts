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
    await growTo(world, engine, keys - 1);
    // The next flush completes the first tier, whose merge completes the second.
    jobs.holdsNext = 'compact';
    await growTo(world, engine, keys);
    jobs.holdsNext = 'compact';
    jobs.releaseAll();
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
