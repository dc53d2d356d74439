/**
 * Counts the disk reads of the first lookups after a restart, on a scale model of a node with 100 million keys in 65
 * sorted runs. The model has a hundredth of the keys and of the memory, and as many entries in a block.
 */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { DiskImage } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { BACKLOGGED_RUNS, type NumberedEntries, writeBackloggedStore } from '@torc/testkit/backlogged-store';
import { COMPACTION_THREAD_BYTES, MemoryBudget, usableMemoryBytes } from '../../src/cache/memory-budget.ts';
import type { Engine } from '../../src/engine.ts';
import { DEFAULT_ENGINE_OPTIONS, type EngineOptions } from '../../src/options.ts';
import { NeedsDisk } from '../../src/read/needs-disk.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { summaryName, summaryNumbers } from '../../src/sstable/names.ts';
import { keyOf, World } from '../support/world.ts';

const SCALE = 100;
const MIB = 1024 * 1024;
const LOOKUPS = 2000;

const nameOf = (key: number): string => `key:${String(key).padStart(12, '0')}`;
const valueOf = (key: number): string => String(key).padStart(8, '0');

const ENTRIES: NumberedEntries = {
  keys: 100_000_000 / SCALE,
  keyBytes: 16,
  valueBytes: 8,
  writeKey: (into, at, key) => void into.write(nameOf(key), at, 'latin1'),
  writeValue: (into, at, key) => void into.write(valueOf(key), at, 'latin1'),
};

/** With this `tierRuns`, no merge is due. */
const SETTINGS = { blockBytes: 850, codec: 0, tableBytes: 4 * MIB, tierRuns: 32 } as const;

let image: DiskImage;
before(async () => {
  const world = new World();
  const engine = await world.open({ ...SETTINGS, memtableBytes: MIB });
  await world.scheduler.settle(writeBackloggedStore(engine, ENTRIES));
  image = world.disk.snapshot('kept');
});

/** The budget's parts do not all scale, so the memtables' size makes the model leave the same share to the filters. */
function scaled(memoryBytes: number, threads: number): Partial<EngineOptions> {
  const cache = { bytes: 0, resize(): void {} };
  const maxPinnedBytes = (totalBytes: number, memtableBytes: number): number =>
    new MemoryBudget(usableMemoryBytes(totalBytes), 3 * memtableBytes, cache, cache).maxPinnedBytes;
  const realBytes =
    maxPinnedBytes(memoryBytes, DEFAULT_ENGINE_OPTIONS.memtableBytes) - threads * COMPACTION_THREAD_BYTES;
  const memtableBytes = Math.ceil((maxPinnedBytes(memoryBytes / SCALE, 0) - realBytes / SCALE) / 3);
  return { ...SETTINGS, memoryBytes: memoryBytes / SCALE, memtableBytes: Math.max(memtableBytes, 1024) };
}

/** Reads random keys as a command does, and returns the disk's read calls per key. */
async function readsPerLookup(world: World, engine: Engine, firstKey = 0): Promise<number> {
  const random = new SimRandom(firstKey);
  const view = new RecordView();
  const before = engine.parts.blocks.diskReads;
  const counted = engine.parts.lookup.diskReads;
  for (let n = 0; n < LOOKUPS; n += 1) {
    const number = firstKey + random.below(ENTRIES.keys);
    const key = keyOf(nameOf(number));
    const read = (): string | undefined =>
      engine.read(key, view) ? Buffer.from(view.bytes.subarray(view.end - 8, view.end)).toString() : undefined;
    let value: string | undefined;
    try {
      value = read();
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      value = await world.scheduler.settle(engine.load([key], view).then(() => engine.withLoaded(read)));
    }
    assert.equal(value, number < ENTRIES.keys ? valueOf(number) : undefined);
    await world.scheduler.runFor(0.5);
  }
  assert.equal(engine.parts.versionSet.current.runs.length, BACKLOGGED_RUNS);
  assert.equal(engine.parts.lookup.diskReads - counted, engine.parts.blocks.diskReads - before);
  return (engine.parts.blocks.diskReads - before) / LOOKUPS;
}

for (const [title, memoryBytes, threads, cruelty] of [
  ['1 GiB and two compaction threads', 1024 * MIB, 2, 0],
  ['1 GiB and a slow disk', 1024 * MIB, 0, 1],
  ['the default memory', DEFAULT_ENGINE_OPTIONS.memoryBytes, 0, 0],
  ['the default memory and a compaction thread', DEFAULT_ENGINE_OPTIONS.memoryBytes, 1, 0],
] as const) {
  test(`with ${title}, the first lookups after a start need at most two disk reads each`, async (t) => {
    // No job ends during the test, so the result depends only on what the start has loaded.
    const world = new World({ image, cruelty, jobMs: [60_000, 60_000] });
    const engine = await world.open(scaled(memoryBytes, threads));
    const [present, absent] = [await readsPerLookup(world, engine), await readsPerLookup(world, engine, ENTRIES.keys)];
    t.diagnostic(`${present} reads for a stored key, ${absent} for an absent one`);
    assert.ok(present <= 2 && absent <= 2, `${present} reads for a stored key, ${absent} for an absent one`);
    assert.equal(engine.parts.budget.report().over, false);
  });
}

test('without summary files, the first lookups need far more reads, until the files have been rebuilt', async (t) => {
  const world = new World({ image, jobMs: [2000, 2000] });
  const numbers = summaryNumbers(world.names());
  for (const number of numbers) world.disk.remove(summaryName(number));
  const engine = await world.open(scaled(DEFAULT_ENGINE_OPTIONS.memoryBytes, 0));
  const reads = await readsPerLookup(world, engine);
  t.diagnostic(`${reads} reads without summaries`);
  assert.ok(reads > 4, `${reads} reads`);
  await world.scheduler.settle(engine.parts.summaries.settle());
  assert.deepEqual(summaryNumbers(world.names()), numbers);
  assert.ok((await readsPerLookup(world, engine, 1)) <= 2);
});

test('the engine-wide Bloom filter does not grow into the memory that the summaries need', async () => {
  const world = new World({ image });
  const engine = await world.open(scaled(DEFAULT_ENGINE_OPTIONS.memoryBytes, 0));
  const { versionSet, summaries } = engine.parts;
  versionSet.filterForNextTable(versionSet.current.runs.flatMap(({ tables }) => tables));
  assert.ok(versionSet.current.keyFilter.sizeBytes > 0);
  assert.equal(summaries.loadedBytes, summaries.neededBytes);
});
