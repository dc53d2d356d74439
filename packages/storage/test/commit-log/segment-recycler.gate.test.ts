/**
 * Tests the reuse of old log segment files. Their previous contents must never reappear, and hard-linked copies must
 * not change.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { END_OF_LOG_MARKER_BYTES } from '../../src/commit-log/frame.ts';
import { LogReader, walkFrames } from '../../src/commit-log/log-reader.ts';
import { logSegmentFileName, logSegmentNumbers } from '../../src/commit-log/names.ts';
import type { Engine } from '../../src/engine.ts';
import { keyOf, put, recordOf, TEST_ENGINE_OPTIONS, readValue, World } from '../support/world.ts';

const OPTIONS = {
  ...TEST_ENGINE_OPTIONS,
  reserveBytes: 100,
  aheadBytes: 512,
  segmentBytes: 2000,
  memtableBytes: 4000,
  logBytes: 10_000,
};
const BRANCH = 'older-segment-written-over';
const KEYS = 12;

/** Performs `count` writes over a small set of keys. Returns the last value of each key. */
async function write(world: World, engine: Engine, from: number, count: number): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  for (let n = from; n < from + count; n += 1) {
    const value = `${n}:${'v'.repeat(n % 90)}`;
    put(engine, keyOf(`key ${n % KEYS}`), recordOf(n + 1, value));
    values.set(`key ${n % KEYS}`, value);
    await world.scheduler.runFor(2);
  }
  return values;
}

function check(engine: Engine, values: ReadonlyMap<string, string>, when: string): void {
  for (const [key, value] of values) assert.equal(readValue(engine, key), value, `${key} ${when}`);
}

const writtenOver = (world: World): number => world.probe.counts.get(BRANCH) ?? 0;

test('repeated flushes recycle old segment files, so the number of files stays bounded', async () => {
  const world = new World();
  const engine = await world.open(OPTIONS);
  const values = await write(world, engine, 0, 1500);
  assert.ok(writtenOver(world) > 30, `${writtenOver(world)} segments were written over`);
  assert.ok(logSegmentNumbers(world.names()).length < 20, world.names().join(' '));
  check(engine, values, 'now');
  await world.scheduler.settle(engine.close());
  assert.equal(logSegmentNumbers(world.names()).length, 1, 'a clean close leaves none');
  world.restart('dropped');
  const again = await world.open(OPTIONS);
  assert.equal(again.recovery.cutBytes, 0);
  check(again, values, 'after a clean close');
});

test('after a crash, stale frames in a recycled file are neither replayed nor reported as a torn tail', async () => {
  for (let count = 300; count < 360; count += 1) {
    const world = new World({ seed: count });
    const engine = await world.open(OPTIONS);
    const values = await write(world, engine, 0, count);
    engine.commitNow();
    assert.ok(writtenOver(world) > 0);
    for (const mode of UNSYNCED_DATA_LOSS_MODES) {
      const again = await World.from(world.disk.snapshot(mode)).open(OPTIONS);
      check(again, values, `after ${count} writes and a crash, ${mode}`);
      assert.equal(again.recovery.cutBytes, 0, mode);
      assert.deepEqual(again.recovery.gaps, []);
    }
  }
});

test('salvage keeps frames after a corrupt one in a reused segment, even if the next segment is corrupt', async () => {
  const world = new World();
  const options = { ...OPTIONS, memtableBytes: 40_000 };
  const engine = await world.open(options);
  const live = (): number[] =>
    logSegmentNumbers(world.names()).filter((number) => number >= engine.parts.manifest.contents.logFloor);
  let written = 0;
  for (const until of [600, 700]) {
    for (; written < until; written += 1) {
      put(engine, keyOf(`k${written}`), recordOf(written + 1, `${written}`.padEnd(60, '.')));
      await world.scheduler.runFor(2);
    }
    // Let flushes finish. The last hundred writes start no flush, so the live segments stay live across the restart.
    await world.scheduler.runFor(2000);
  }
  assert.ok(live().length >= 4);
  const [, number = 0] = live();
  const reader = LogReader.open(world.disk, logSegmentFileName(number), 'log');
  assert.ok(reader.header.olderBytes >= 2000, 'it was written over');
  const frames: number[] = [];
  walkFrames(reader, reader.bytes.length, (offset) => frames.push(offset));
  world.disk.flipBit(logSegmentFileName(number), (frames[1] as number) + 40, 1);
  world.disk.flipBit(logSegmentFileName(number + 1), 20, 1);
  world.restart('kept');
  const again = await world.open({ ...options, salvage: true });
  assert.ok(
    again.recovery.gaps.some(({ path, fromBytes }) => path === logSegmentFileName(number) && fromBytes === frames[1]),
  );
  const lost = Array.from({ length: written }, (_, n) => n).filter((n) => readValue(again, `k${n}`) === undefined);
  // At most the damaged frame is lost, plus all frames of the segment whose header was destroyed.
  assert.ok(lost.length <= 1 + frames.length + 1, `${lost.join(' ')} are lost, of ${frames.length} frames a segment`);
});

test('in a reused segment file, recovery reports a corrupt last frame as torn, not as leftover old data', async () => {
  const world = new World();
  const engine = await world.open(OPTIONS);
  await write(world, engine, 0, 600);
  // Write until the last frame is in the middle of a reused segment, followed by bytes from the file's previous use.
  let [begin, end, path] = [0, 0, ''];
  for (let n = 600; begin < 500 || end > 1400; n += 1) {
    await write(world, engine, n, 1);
    path = logSegmentFileName(logSegmentNumbers(world.names()).at(-1) as number);
    const reader = LogReader.open(world.disk, path, 'log');
    end = walkFrames(reader, reader.bytes.length, (offset) => {
      begin = offset;
    }).endBytes;
  }
  assert.equal(engine.durableBatch, engine.openBatch - 1);
  const image = world.disk.snapshot('dropped');
  const cut = async (flipped?: number): Promise<number> => {
    const copy = World.from(image);
    if (flipped !== undefined) copy.disk.flipBit(path, flipped, flipped % 8);
    return (await copy.open(OPTIONS)).recovery.cutBytes;
  };
  assert.equal(await cut(), 0);
  for (let at = begin; at < end + END_OF_LOG_MARKER_BYTES; at += 1)
    assert.ok((await cut(at)) > 0, `byte ${at - begin} of the frame`);
});

test('a segment file that has another hard link is never overwritten', async () => {
  const world = new World();
  const engine = await world.open(OPTIONS);
  const linkedFiles = new Map<string, string>();
  const bytesOf = (name: string): string => {
    const file = world.disk.open(name);
    const bytes = new Uint8Array(file.sizeBytes());
    file.readNow(bytes, 0, bytes.length, 0);
    file.close();
    return Buffer.from(bytes).toString('latin1');
  };
  let values = await write(world, engine, 0, 400);
  for (let n = 400; n < 1500; n += 100) {
    // Link every segment except the active one, which would keep growing under both names.
    for (const name of logSegmentNumbers(world.names()).slice(0, -1).map(logSegmentFileName)) {
      if (linkedFiles.has(`copy-of-${name}`)) continue;
      world.disk.link(name, `copy-of-${name}`);
      linkedFiles.set(`copy-of-${name}`, bytesOf(name));
    }
    values = await write(world, engine, n, 100);
  }
  assert.ok(linkedFiles.size > 20, `${linkedFiles.size} segments were linked`);
  for (const [name, bytes] of linkedFiles) assert.equal(bytesOf(name), bytes, name);
  check(engine, values, 'now');
});

test('segment files kept for recycling are deleted when the disk fills up', async () => {
  const world = new World();
  const engine = await world.open(OPTIONS);
  await write(world, engine, 0, 600);
  await world.scheduler.settle(engine.flush());
  await world.scheduler.runFor(100);
  const before = logSegmentNumbers(world.names()).length;
  assert.ok(before > 2, `${before} segments`);
  world.disk.capacityBytes = world.disk.usedBytes();
  assert.throws(() => world.disk.create('more').writeNow(new Uint8Array(100), 0, 100, 0), DiskError);
  for (let n = 0; n < 30 && !engine.isFull; n += 1) {
    put(engine, keyOf(`new ${n}`), recordOf(5000 + n, 'x'.repeat(500)));
    await world.scheduler.runFor(5);
  }
  assert.ok(engine.isFull);
  await world.scheduler.runFor(50);
  assert.ok(logSegmentNumbers(world.names()).length < before, world.names().join(' '));
});

test('startup on a full disk frees space by deleting obsolete segments', async () => {
  const world = new World({ jobMs: [50, 50] });
  const engine = await world.open(OPTIONS);
  const values = await write(world, engine, 0, 900);
  await world.scheduler.runFor(200);
  const floor = engine.parts.manifest.contents.logFloor;
  const fill = (): void => {
    world.disk.capacityBytes = world.disk.usedBytes();
  };
  fill();
  for (let n = 0; n < 40 && !engine.isFull; n += 1) {
    put(engine, keyOf(`new ${n}`), recordOf(5000 + n, 'x'.repeat(700)));
    engine.commitNow();
  }
  assert.ok(engine.isFull);
  // The engine has released its reserved space. Fill that space too, as another program might.
  fill();
  const older = logSegmentNumbers(world.names()).filter((number) => number < floor);
  assert.ok(older.length > 1, `${older.length} older segments`);
  world.restart('kept');
  const again = await world.open(OPTIONS);
  check(again, values, 'after the start');
  assert.deepEqual(
    logSegmentNumbers(world.names()).filter((number) => number < floor),
    [],
  );
});
