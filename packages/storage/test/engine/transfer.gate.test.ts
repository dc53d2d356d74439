/**
 * Tests transferring a key range between engines in slices. Records and counts must match, and the import is atomic.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError, DiskError } from '@torc/base/errors';
import { HASH } from '@torc/base/record/value-type';
import { SimCompressor } from '@torc/sim/compressor';
import { SimRandom } from '@torc/sim/random';
import { makeCollectionRecord } from '@torc/testkit/patches';
import { readFileHeader } from '../../src/commit-log/log-reader.ts';
import { manifestName } from '../../src/commit-log/names.ts';
import type { Engine } from '../../src/engine.ts';
import type { EngineKey, KeyRange } from '../../src/key.ts';
import { tableNumbers } from '../../src/sstable/names.ts';
import { rangeHasAtLeastBytes, RangeExport } from '../../src/transfer/range-export.ts';
import { rangeHasNoEntries, RangeImport } from '../../src/transfer/range-import.ts';
import { decodeTransferSlice } from '../../src/jobs/transfer-slice.ts';
import { TransferSliceBufferPool } from '../../src/transfer/slice-buffer-pool.ts';
import { keyOf, put, recordOf, readRecord, readValue, World } from '../support/world.ts';

const TINY = { memtableBytes: 8 * 1024, tableBytes: 2048, blockBytes: 256, tierRuns: 3 };
const KEYS = [0, 1, 2].flatMap((bucket) => Array.from({ length: 200 }, (_, n) => keyOf(`key ${n}`, bucket)));
const [FROM, TO] = [0x20, 0xe0];
const RANGE = rangeOf(FROM, TO);
const INSIDE = KEYS.filter(({ bucket, position }) => bucket === 1 && position >>> 24 >= FROM && position >>> 24 < TO);

/** Copies a key object. The original caches a hash that is specific to the engine that last used it. */
function fresh({ bucket, bytes }: EngineKey): EngineKey {
  return keyOf(bytes, bucket);
}

/** Returns the range of database 1 whose hash positions have a first byte from `from` up to, but excluding, `to`. */
function rangeOf(from: number, to: number): KeyRange {
  return { from: Uint8Array.of(0, 1, from, 0, 0, 0), to: Uint8Array.of(0, 1, to, 0, 0, 0) };
}

/**
 * Builds the source engine: several sorted runs, a dropped subrange, merged records, tombstones and unflushed writes.
 */
async function sender(seed: number): Promise<{ world: World; engine: Engine }> {
  const [world, random] = [new World({ seed }), new SimRandom(seed)];
  const engine = await world.open(TINY);
  for (let stamp = 1; stamp <= 1500; stamp += 1) {
    const value = random.chance(0.15) ? undefined : `${stamp} ${'y'.repeat(random.below(80))}`;
    put(engine, fresh(random.pick(KEYS)), recordOf(stamp, value), { merges: random.chance(0.2) });
    if (stamp % 15 === 0) await world.turn();
    if (stamp === 1400)
      await world.scheduler.settle(engine.dropRanges([{ range: rangeOf(0x70, 0x74), isDue: () => true }]));
  }
  return { world, engine };
}

async function slicesOf({ engine, world }: { world: World; engine: Engine }, range = RANGE): Promise<Uint8Array[]> {
  const snapshot = engine.snapshots.take();
  const reader = new RangeExport(snapshot, range, new SimCompressor(), 1024);
  const slices: Uint8Array[] = [];
  while (!reader.isDone) slices.push((await world.scheduler.settle(reader.next())).slice());
  snapshot.close();
  return slices;
}

async function taken(engine: Engine, slices: readonly Uint8Array[], range = RANGE): Promise<RangeImport> {
  const intake = new RangeImport(engine, range);
  const rooms = new TransferSliceBufferPool();
  for (const [at, slice] of slices.entries()) {
    const held = at % 3 === 2 ? slice : rooms.hold(slice);
    assert.equal(await intake.take(held), at === slices.length - 1);
    if (held !== slice) rooms.release(held.fill(0xdb));
  }
  return intake;
}

async function imported(engine: Engine, slices: readonly Uint8Array[], range = RANGE): Promise<boolean> {
  return (await taken(engine, slices, range)).install(() => true);
}

function assertEqual(to: Engine, from: Engine, when: string): void {
  for (const key of KEYS) {
    assert.deepEqual(readRecord(to, fresh(key)), INSIDE.includes(key) ? readRecord(from, fresh(key)) : undefined, when);
  }
  assert.equal(to.valueCount(1), INSIDE.filter((key) => readValue(from, fresh(key)) !== undefined).length, when);
}

function tableFiles(world: World): string[] {
  return world.names().filter((name) => name.startsWith('table-'));
}

test('an imported key range matches the source, is placed in the bottom LSM level and survives a restart', async () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const from = await sender(seed);
    const world = new World({ seed: -seed });
    const engine = await world.open(TINY);
    assert.equal(await world.scheduler.settle(imported(engine, await slicesOf(from))), true);
    assertEqual(engine, from.engine, `seed ${seed}`);
    const ranks = engine.parts.versionSet.current.runs.map(({ rank }) => rank);
    assert.deepEqual(ranks, [0]);
    const key = INSIDE.find((one) => readValue(engine, fresh(one)) !== undefined) ?? keyOf('');
    for (const one of [engine, from.engine]) put(one, fresh(key), recordOf(2000, 'replaced'));
    await world.turn();
    world.restart('dropped');
    assertEqual(await world.open(TINY), from.engine, `seed ${seed}, after a restart`);
  }
});

test('an imported key range that overlaps a bottom-level SSTable becomes a separate sorted run', async () => {
  const from = await sender(1);
  const world = new World();
  const engine = await world.open({ ...TINY, tableBytes: 1 << 20 });
  const slices = await slicesOf(from);
  await world.scheduler.settle(imported(engine, slices));
  const middle = rangeOf(0x60, 0x90);
  await world.scheduler.settle(engine.dropRanges([{ range: middle, isDue: () => true }]));
  assert.equal(await world.scheduler.settle(imported(engine, await slicesOf(from, middle), middle)), true);
  assert.equal(engine.parts.versionSet.current.runs.length, 2);
  assertEqual(engine, from.engine, 'both runs');
});

test('after a crash at any point of an import, the range is complete or empty, with no leftover file', async () => {
  const from = await sender(2);
  const slices = await slicesOf(from);
  for (let [operation, isOver] = [1, false]; !isOver; operation += 1) {
    const world = new World({ seed: operation });
    const first = await world.open(TINY);
    world.disk.armCrash({ operation: world.disk.operations + operation, moment: 'during' });
    try {
      isOver = await world.scheduler.settle(imported(first, slices));
    } catch (error) {
      if (world.disk.crashed === undefined) throw error;
    }
    world.restart('random');
    const engine = await world.open(TINY);
    if (isOver || !rangeHasNoEntries(engine, RANGE)) assertEqual(engine, from.engine, `operation ${operation}`);
    else assert.equal(engine.valueCount(1), 0);
    assert.deepEqual(tableNumbers(world.names()), [...engine.parts.manifest.contents.tables.keys()]);
  }
});

test('a range import is discarded with its files if it is cancelled or a key in its range is written', async () => {
  const slices = await slicesOf(await sender(3));
  for (const isDue of [true, false]) {
    const world = new World();
    const engine = await world.open(TINY);
    const intake = await world.scheduler.settle(taken(engine, slices));
    if (isDue) put(engine, fresh(INSIDE[0] as EngineKey), recordOf(1));
    assert.equal(await world.scheduler.settle(intake.install(() => isDue)), false);
    await intake.abandon();
    await world.scheduler.runFor(10);
    assert.deepEqual([tableFiles(world), engine.valueCount(1)], [[], 0]);
  }
});

test('a flipped bit, keys outside the range or a full disk fail the import, and leave no file', async () => {
  const slices = await slicesOf(await sender(4));
  const flipped = slices.map((slice) => slice.slice());
  const block = decodeTransferSlice(flipped.at(-2) as Uint8Array).extents[0]?.bytes as Uint8Array;
  block[0] = (block[0] as number) ^ 1;
  const cases = [
    [flipped, RANGE, Infinity, DamageError],
    [slices, rangeOf(FROM, 0x80), Infinity, DamageError],
    [slices, RANGE, 100_000, DiskError],
  ] as const;
  for (const [sent, range, capacityBytes, failure] of cases) {
    const world = new World();
    const engine = await world.open(TINY);
    world.disk.capacityBytes = capacityBytes;
    await assert.rejects(world.scheduler.settle(imported(engine, sent, range)), failure);
    assert.deepEqual(tableFiles(world), []);
  }
});

test('rangeHasAtLeastBytes reports whether the table blocks of a range reach a given size', async () => {
  const snapshot = (await sender(5)).engine.snapshots.take();
  const has = (range: KeyRange): boolean => rangeHasAtLeastBytes(snapshot, range, new SimCompressor(), 3000);
  assert.deepEqual([has(RANGE), has(rangeOf(0x70, 0x71))], [true, false]);
});

test('the documented example of a range transfer message decodes as one data source with no blocks', () => {
  const { extents, sources } = decodeTransferSlice(Uint8Array.of(1, 0, 0, 0, 0, 0, 0));
  assert.deepEqual([sources, extents.map(({ sizes }) => sizes)], [1, [[]]]);
});

test('importing a collection raises the format version of the manifest, and importing a string does not', async () => {
  const [from, to] = [new World(), new World()];
  const source = { world: from, engine: await from.open(TINY) };
  const engine = await to.open(TINY);
  const records = [recordOf(10, 'string'), makeCollectionRecord(HASH, 10, Uint8Array.of(1))];
  for (const [at, record] of records.entries()) {
    const key = KEYS.find(({ bucket, position }) => bucket === 1 && position >>> 30 === at) as EngineKey;
    const range = rangeOf(0x40 * at, 0x40 * (at + 1));
    put(source.engine, fresh(key), record);
    assert.ok(await to.scheduler.settle(imported(engine, await slicesOf(source, range), range)));
    assert.equal(readFileHeader(to.disk, manifestName(engine.parts.manifest.number), 'manifest').version, 2 + at);
  }
});
