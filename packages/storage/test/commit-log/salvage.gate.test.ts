/**
 * Tests salvaging a damaged log. All intact data is kept, the lost parts are reported exactly, the damaged files are
 * set aside, and the next start is a normal one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { SimulatedCrash } from '@torc/sim/crash';
import type { DiskImage } from '@torc/sim/disk/disk';
import type { SkippedDamagedRegion } from '../../src/commit-log/salvage.ts';
import { logSegmentFileName, logSegmentNumbers } from '../../src/commit-log/names.ts';
import { FILE_HEADER_BYTES } from '../../src/commit-log/frame.ts';
import { readFileBytes, frameOffsets } from '../support/log-fixture.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
/** A segment size that two of this file's batches fill. */
const TWO_PER_SEGMENT = { segmentBytes: 240 };

/** Writes one batch per key to a new directory, and leaves the engine unclosed, as after a kill. */
async function written(options: object): Promise<World> {
  const world = new World();
  const engine = await world.open(options);
  for (const [at, key] of KEYS.entries()) {
    put(engine, keyOf(key), recordOf(at + 1, `value of ${key}`));
    await world.turn();
  }
  return world;
}

/** Damages a disk image, salvages it, and checks the lost keys and the files set aside. Returns the reported gaps. */
async function salvages(
  image: DiskImage,
  damage: (world: World) => void,
  lost: readonly string[],
  aside: readonly string[],
): Promise<readonly SkippedDamagedRegion[]> {
  const world = World.from(image);
  damage(world);
  await assert.rejects(World.from(world.disk.snapshot()).open(TWO_PER_SEGMENT), DamageError);
  const damaged = new Map(aside.map((name) => [name, readFileBytes(world.disk, name)]));
  const engine = await world.open({ ...TWO_PER_SEGMENT, salvage: true });
  const expected = KEYS.map((key) => (lost.includes(key) ? undefined : `value of ${key}`));
  assert.deepEqual(
    KEYS.map((key) => readValue(engine, key)),
    expected,
  );
  for (const [name, bytes] of damaged) assert.deepEqual(readFileBytes(world.disk, `salvaged-${name}`), bytes, name);
  put(engine, keyOf('z'), recordOf(100, 'written after'));
  await world.turn();
  world.restart('dropped');
  const next = await world.open(TWO_PER_SEGMENT);
  assert.deepEqual(
    KEYS.map((key) => readValue(next, key)),
    expected,
  );
  assert.equal(readValue(next, 'z'), 'written after');
  assert.deepEqual(next.recovery.gaps, []);
  return engine.recovery.gaps;
}

const ranges = (gaps: readonly SkippedDamagedRegion[]): unknown[] =>
  gaps.map(({ path, fromBytes, toBytes, firstBatch, lastBatch }) => [path, fromBytes, toBytes, firstBatch, lastBatch]);

test('a salvage of a damaged frame in the last segment keeps all other frames', async () => {
  const image = (await written({})).disk.snapshot();
  const offsets = frameOffsets(World.from(image).disk, logSegmentFileName(1));
  for (let frame = 0; frame + 1 < KEYS.length; frame += 1) {
    const [from, to] = [offsets[frame] as number, offsets[frame + 1] as number];
    for (let at = from; at < to; at += 5) {
      const gaps = await salvages(
        image,
        ({ disk }) => disk.flipBit(logSegmentFileName(1), at, 2),
        [KEYS[frame] as string],
        [logSegmentFileName(1)],
      );
      assert.deepEqual(ranges(gaps), [[logSegmentFileName(1), from, to, frame + 1, frame + 1]], `byte ${at}`);
    }
  }
});

test('a salvage reports separate damaged frames as two gaps, and adjacent ones as one', async () => {
  const image = (await written({})).disk.snapshot();
  const offsets = frameOffsets(World.from(image).disk, logSegmentFileName(1));
  const flip = (frames: number[]) => (world: World) => {
    for (const frame of frames) world.disk.flipBit(logSegmentFileName(1), (offsets[frame] as number) + 33, 1);
  };
  const apart = await salvages(image, flip([1, 4]), ['b', 'e'], [logSegmentFileName(1)]);
  assert.deepEqual(ranges(apart), [
    [logSegmentFileName(1), offsets[1], offsets[2], 2, 2],
    [logSegmentFileName(1), offsets[4], offsets[5], 5, 5],
  ]);
  const together = await salvages(image, flip([1, 2]), ['b', 'c'], [logSegmentFileName(1)]);
  assert.deepEqual(ranges(together), [[logSegmentFileName(1), offsets[1], offsets[3], 2, 3]]);
});

test('a salvage of a damaged frame in an earlier segment keeps all other frames', async () => {
  const image = (await written(TWO_PER_SEGMENT)).disk.snapshot();
  for (const segment of [1, 2, 3]) {
    const offsets = frameOffsets(World.from(image).disk, logSegmentFileName(segment));
    assert.equal(offsets.length, 3, 'two frames in a segment');
    for (const frame of [0, 1]) {
      const [from, to] = [offsets[frame] as number, offsets[frame + 1] as number];
      const batch = segment * 2 - 1 + frame;
      const damage = ({ disk }: World): void => disk.flipBit(logSegmentFileName(segment), from + 40, 0);
      const gaps = await salvages(image, damage, [KEYS[batch - 1] as string], [logSegmentFileName(segment)]);
      const [first] = ranges(gaps) as [unknown[]];
      assert.deepEqual(first.slice(0, 4), [logSegmentFileName(segment), from, to, batch]);
    }
  }
});

test('a salvage of a damaged segment header loses only that segment', async () => {
  const image = (await written(TWO_PER_SEGMENT)).disk.snapshot();
  for (const segment of [1, 2, 3, 4]) {
    for (const at of [0, 9, 13, 20, 30, 35, FILE_HEADER_BYTES - 1]) {
      const lost = KEYS.slice(segment * 2 - 2, segment * 2);
      const gaps = await salvages(image, ({ disk }) => disk.flipBit(logSegmentFileName(segment), at, 0), lost, [
        logSegmentFileName(segment),
      ]);
      assert.ok(
        gaps.some(({ path }) => path === logSegmentFileName(segment)),
        `segment ${segment} byte ${at}`,
      );
    }
  }
});

test('a salvage of a missing segment loses only the batches of that segment', async () => {
  const image = (await written(TWO_PER_SEGMENT)).disk.snapshot();
  for (const segment of [1, 2, 3]) {
    const lost = KEYS.slice(segment * 2 - 2, segment * 2);
    const gaps = await salvages(image, ({ disk }) => disk.remove(logSegmentFileName(segment)), lost, []);
    const named = gaps.filter(({ path }) => path === logSegmentFileName(segment));
    assert.equal(named.length, 1);
    if (segment > 1) assert.ok(gaps.some((gap) => gap.firstBatch === segment * 2 - 1 && gap.lastBatch === segment * 2));
    assert.equal(gaps.length, segment > 1 ? 2 : 1, JSON.stringify(gaps));
  }
});

test('salvaging a log with one missing segment loses only that segment, even if segment sizes differ', async () => {
  const world = new World();
  const engine = await world.open(TWO_PER_SEGMENT);
  for (const [at, key] of KEYS.entries()) {
    if (key === 'd') put(engine, keyOf('big'), recordOf(50, 'x'.repeat(1500)));
    put(engine, keyOf(key), recordOf(at + 1, `value of ${key}`));
    await world.turn();
  }
  const image = world.disk.snapshot();
  const logs = world.names().filter((name) => name.startsWith('log-'));
  const sizes = logs.map((name) => readFileBytes(World.from(image).disk, name).length);
  assert.ok(new Set(sizes).size > 1);
  for (const name of logs.slice(0, -1)) {
    const trial = World.from(image);
    trial.disk.remove(name);
    const saved = await trial.open({ ...TWO_PER_SEGMENT, salvage: true });
    const left = KEYS.filter((key) => readValue(saved, key) !== undefined).length;
    assert.ok(left >= KEYS.length - 2, `${left} keys left without ${name}`);
  }
});

test('a salvage flushes the recovered data to tables, so the next start replays no log', async () => {
  const world = World.from((await written(TWO_PER_SEGMENT)).disk.snapshot());
  world.disk.flipBit(logSegmentFileName(2), 100, 1);
  const engine = await world.open({ ...TWO_PER_SEGMENT, salvage: true });
  await world.scheduler.runFor(100);
  assert.deepEqual(logSegmentNumbers(world.names()).length, 1);
  assert.equal(engine.parts.versionSet.current.runs.length, 1);
  world.restart('dropped');
  const next = await world.open(TWO_PER_SEGMENT);
  assert.deepEqual([next.recovery.batches, next.recovery.tables], [0, 1]);
});

test('a crash at any point of salvage recovery loses no undamaged data', async () => {
  const image = (await written({})).disk.snapshot();
  const [, from] = frameOffsets(World.from(image).disk, logSegmentFileName(1));
  for (let operation = 1; ; operation += 1) {
    const world = World.from(image);
    world.disk.flipBit(logSegmentFileName(1), (from as number) + 40, 0);
    world.disk.armCrash({ operation, moment: 'after' });
    const salvaging = world.disk.alive(world.open({ salvage: true }));
    const crashed = await world.scheduler.settle(salvaging).then(
      () => false,
      (error: unknown) => error instanceof SimulatedCrash,
    );
    world.restart('kept', String(operation));
    const image2 = world.disk.snapshot();
    const plain = World.from(image2);
    const engine = await plain.open().catch((error: unknown) => {
      assert.ok(error instanceof DamageError);
      return World.from(image2).open({ salvage: true });
    });
    const left = KEYS.filter((key) => readValue(engine, key) === `value of ${key}`);
    assert.deepEqual(
      left,
      KEYS.filter((key) => key !== 'b'),
      `killed after operation ${operation}`,
    );
    if (!crashed) break;
  }
});
