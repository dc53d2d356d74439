/**
 * Injects a crash, and then a disk error, at every disk operation of a merge that is divided among three threads. The
 * operations include those that write and delete the tables' summaries.
 */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { DiskImage } from '@torc/sim/disk/disk';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { CRASH_TIMINGS_IN_OPERATION } from '@torc/sim/disk/operations';
import { COMPACTION_THREAD_BYTES } from '../../src/cache/memory-budget.ts';
import type { Engine } from '../../src/engine.ts';
import { summaryNumbers, tableNumbers } from '../../src/sstable/names.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const KEYS = 420;
const RUNS = 4;

/** Each key has a block of its own. A flush writes one table, and a merge tables of about 75 blocks. */
const SETTINGS = {
  blockBytes: 1,
  codec: 0,
  bottomCodec: 0,
  tableBytes: 6500,
  memtableBytes: 1 << 20,
  memoryBytes: 1 << 28,
  tierRuns: RUNS + 1,
  upperShare: 4,
  compactionThreads: 3,
} as const;

const model = new Map<string, string | undefined>();
let image: DiskImage;

before(async () => {
  const world = new World();
  const engine = await world.open(SETTINGS);
  for (let run = 0; run < RUNS; run += 1) {
    for (let n = 0; n < KEYS; n += 1) {
      if (run > 0 && n % 5 !== run) continue;
      const value = run > 0 && n % 7 === 0 ? undefined : `${run} ${n}`;
      put(engine, keyOf(`k${n}`), recordOf(1 + run * KEYS + n, value));
      model.set(`k${n}`, value);
    }
    await world.scheduler.settle(engine.flush());
    if (run === 0) await world.scheduler.settle(engine.parts.compactor.compactFully({}));
  }
  await world.scheduler.runFor(100);
  await world.scheduler.settle(engine.close());
  image = world.disk.snapshot();
});

/** Checks the values, and that the directory has no table or summary that the manifest does not list. */
function assertIntact(world: World, engine: Engine): void {
  for (const [key, value] of model) assert.equal(readValue(engine, key), value, key);
  const { tables } = engine.parts.manifest.contents;
  const names = world.names();
  const strays = [...tableNumbers(names), ...summaryNumbers(names)].filter((number) => !tables.has(number));
  assert.deepEqual([...strays, ...names.filter((name) => name.endsWith('.tmp'))], []);
}

/** With this `tierRuns`, the start finds a merge of the upper runs due. A full compaction follows. */
async function merge(world: World, arm: () => void): Promise<Engine> {
  const engine = await world.open({ ...SETTINGS, tierRuns: RUNS - 1 });
  arm();
  await world.scheduler.runFor(50);
  void Promise.allSettled([engine.parts.compactor.compactFully({})]);
  await world.scheduler.runFor(1500);
  return engine;
}

test('a divided merge keeps all values, and the memory of its threads is charged to the budget', async () => {
  const world = new World({ image });
  const engine = await merge(world, () => {});
  assertIntact(world, engine);
  assert.equal(engine.parts.versionSet.current.runs.length, 1);
  assert.ok(world.probe.counts.has('merge-divided') && world.probe.counts.has('summary-built'));
  assert.ok(engine.parts.budget.report().pinnedBytes > 2 * COMPACTION_THREAD_BYTES);
});

test('a crash at any disk operation loses no value, and the next start leaves no stray file', async () => {
  let hasCrashed = true;
  let step = 0;
  while (hasCrashed) {
    step += 1;
    for (const [at, loss] of UNSYNCED_DATA_LOSS_MODES.entries()) {
      const world = new World({ image });
      const { disk } = world;
      const moment = CRASH_TIMINGS_IN_OPERATION[(at + step) % CRASH_TIMINGS_IN_OPERATION.length] ?? 'during';
      await merge(world, () => disk.armCrash({ operation: disk.operations + step, moment }));
      hasCrashed = disk.crashed !== undefined;
      world.restart(loss);
      const engine = await world.open(SETTINGS);
      await world.scheduler.runFor(200);
      assertIntact(world, engine);
      assert.equal(engine.parts.summaries.loadedBytes, engine.parts.summaries.neededBytes);
    }
  }
  assert.ok(step > 50, `only ${step} operations`);
});

test('after a disk error in one part of a merge, the tables of the other parts are deleted', async () => {
  let failedMerges = 0;
  for (const kind of ['create', 'write', 'rename'] as const) {
    for (let nth = 1; nth <= 12; nth += 1) {
      const world = new World({ image });
      const engine = await merge(world, () => world.disk.faults.failNth(kind, nth));
      if (engine.parts.manifest.isStopped) continue;
      if (world.probe.counts.has('compaction-failed')) failedMerges += 1;
      assertIntact(world, engine);
    }
  }
  assert.ok(failedMerges > 10, `only ${failedMerges} merges failed`);
});
