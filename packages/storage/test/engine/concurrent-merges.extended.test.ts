/**
 * Injects one crash or disk error while a small merge runs beside a large one, and compares the store with a map. The
 * small merge holds overwrites and deletes of the large one's keys, some of which have expired and may be purged.
 * `TORC_ROUNDS` multiplies the number of runs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DiskImage } from '@torc/sim/disk/disk';
import { SYNC_FAILURE_MODES } from '@torc/sim/disk/faults';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { CRASH_TIMINGS_IN_OPERATION } from '@torc/sim/disk/operations';
import { SimRandom } from '@torc/sim/random';
import type { Engine } from '../../src/engine.ts';
import { HeldJobs } from '../support/held-jobs.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const SEEDS = 40 * Number(process.env['TORC_ROUNDS'] ?? 1);

/** One key fills a memtable, and a wide merge takes six runs. */
const SETTINGS = { tierRuns: 2, memtableBytes: 1200, memoryBytes: 1 << 20, codec: 0, bottomCodec: 0 } as const;
const WIDE_RUNS = 6;

/** The two merges, their manifest edits and the deletion of their inputs take about this many disk operations. */
const MERGE_OPERATIONS = 22;

type Model = Map<number, { readonly value: string | undefined; readonly hasExpired: boolean }>;

/** Writes key `n` in a run of its own. A tenth of the new keys have expired, and a third of the changes are deletes. */
async function write(world: World, engine: Engine, model: Model, n: number, stamp: number): Promise<void> {
  const isNew = !model.has(n);
  const value = !isNew && stamp % 3 === 0 ? undefined : String(stamp).padEnd(1000);
  const hasExpired = isNew && n % 10 === 0;
  put(engine, keyOf(`key ${n}`), recordOf(stamp, value, hasExpired ? 1 : undefined));
  model.set(n, { value, hasExpired });
  await world.scheduler.settle(engine.flush());
}

function assertMatches(engine: Engine, model: Model): void {
  let values = 0;
  for (const [n, { value, hasExpired }] of model) {
    const found = readValue(engine, `key ${n}`);
    if (found !== undefined) values += 1;
    if (found !== undefined || !hasExpired) assert.equal(found, value, `key ${n}`);
  }
  assert.equal(engine.valueCount(0), values);
}

function armFault({ disk }: World, random: SimRandom): void {
  const fault = random.pick(['crash', 'crash', 'crash', 'io', 'io', 'full', 'sync'] as const);
  if (fault === 'crash') {
    const operation = disk.operations + 1 + random.below(MERGE_OPERATIONS);
    disk.armCrash({ operation, moment: random.pick(CRASH_TIMINGS_IN_OPERATION) });
  } else if (fault === 'sync') {
    disk.faults.failSync(1 + random.below(3), random.pick(SYNC_FAILURE_MODES));
  } else if (fault === 'full') {
    disk.faults.failNth('write', 1 + random.below(4), 'full');
  } else {
    const kind = random.pick(['open', 'read', 'create', 'write', 'rename', 'syncDirectory', 'remove'] as const);
    disk.faults.failNth(kind, 1 + random.below(kind === 'open' || kind === 'read' ? 8 : 2));
  }
}

/** `image` holds the keys of `model`, and one more key makes the large merge due. */
async function mergeWithFault(seed: number, image: DiskImage, model: Model): Promise<World> {
  const world = new World({ seed, image });
  const random = new SimRandom(seed);
  const jobs = new HeldJobs();
  const engine = await jobs.open(world, SETTINGS);
  await world.scheduler.runFor(50);
  const keys = model.size + 1;
  jobs.holdsNext = 'compact';
  await write(world, engine, model, keys - 1, keys);
  await world.scheduler.runFor(50);
  // With this rule from the start, the expired values would make a full compaction due too early.
  engine.setPurgeRule(() => ({ horizon: Number.MAX_SAFE_INTEGER, wallMs: world.clock.wallMs() }));
  jobs.holdsNext = 'compact';
  jobs.releaseAll();
  await world.scheduler.runFor(50);
  // Half of these keys have expired.
  for (let run = 1; run <= WIDE_RUNS; run += 1) await write(world, engine, model, 5 * random.below(7), keys + run);
  assert.equal(jobs.held.length, 1);
  assert.equal(world.probe.counts.get('merged-concurrently'), 1);

  armFault(world, random);
  // The large merge ends before, during or after the small one, or after its retry.
  await world.scheduler.runFor(random.pick([3 * random.fraction(), 3 * random.fraction(), 1500]));
  jobs.releaseAll();
  await world.scheduler.runFor(1500);
  world.disk.faults.heal();
  if (world.disk.crashed === undefined && !engine.parts.manifest.isStopped) {
    assertMatches(engine, model);
    await world.scheduler.settle(engine.parts.compactor.settle());
  }

  world.restart(random.pick(UNSYNCED_DATA_LOSS_MODES));
  const reopened = await world.open(SETTINGS);
  assertMatches(reopened, model);
  assert.equal(await world.scheduler.settle(reopened.parts.compactor.compactFully({})), 'done');
  assertMatches(reopened, model);
  return world;
}

for (const [kind, keys] of [
  ['merge of a tier', 72],
  ['full compaction', 36],
] as const) {
  test(`a crash or disk error during a merge beside a ${kind} changes no value and no key count`, async () => {
    const world = new World();
    const engine = await world.open(SETTINGS);
    const model: Model = new Map();
    for (let n = 0; n < keys - 1; n += 1) {
      await write(world, engine, model, n, n + 1);
      await world.scheduler.runFor(50);
    }
    const image = world.disk.snapshot();
    let failedRuns = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      try {
        const { probe } = await mergeWithFault(seed, image, new Map(model));
        if (probe.counts.has('compaction-failed')) failedRuns += 1;
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
    assert.ok(failedRuns > SEEDS / 4, `a merge failed in only ${failedRuns} runs`);
  });
}
