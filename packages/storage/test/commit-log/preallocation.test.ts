/**
 * Tests preallocating log segments with zeros. The zeros are not mistaken for a torn write, are removed on close, and
 * are skipped if the disk has no space for them.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import { RecordingListener, keyOf, put, recordOf, TEST_ENGINE_OPTIONS, readValue, World } from '../support/world.ts';

const AHEAD = { ...TEST_ENGINE_OPTIONS, aheadBytes: 4096 };

function sizeOf(world: World, path: string): number {
  return world.disk.inspect().find((file) => file.path === path)?.sizeBytes ?? -1;
}

test('a segment is preallocated while it is written, and trimmed on close', async () => {
  const world = new World();
  const engine = await world.open(AHEAD);
  put(engine, keyOf('a'), recordOf(1, '1'));
  engine.commitNow();
  const open = sizeOf(world, logSegmentFileName(1));
  put(engine, keyOf('a'), recordOf(2, '2'));
  engine.commitNow();
  assert.ok(open > 4096);
  assert.equal(sizeOf(world, logSegmentFileName(1)), open, 'the second frame stands where zeros stood');
  await world.scheduler.settle(engine.close());
  assert.ok(sizeOf(world, logSegmentFileName(1)) < 1000);
});

test('preallocated zeros after the last frame are not reported as a torn tail', async () => {
  const world = new World();
  const engine = await world.open(AHEAD);
  put(engine, keyOf('a'), recordOf(3, '1'));
  engine.commitNow();
  world.restart('dropped');
  const again = await world.open(AHEAD);
  assert.equal(again.recovery.cutBytes, 0);
  assert.equal(readValue(again, 'a'), '1');
});

test('a frame is written if it fits on the disk but the preallocation does not', async () => {
  const events = new RecordingListener();
  const world = new World();
  const engine = await world.open(AHEAD, events);
  world.disk.capacityBytes = world.disk.usedBytes() + 1000;
  put(engine, keyOf('a'), recordOf(4, '1'));
  engine.commitNow();
  assert.deepEqual(
    events.lines.filter((line) => line.startsWith('refused')),
    [],
  );
  world.restart('dropped');
  assert.equal(readValue(await world.open(AHEAD), 'a'), '1');
});

test('if a segment is corrupt, salvage does not report the zero padding of the previous one as lost', async () => {
  const world = new World();
  const engine = await world.open(AHEAD);
  put(engine, keyOf('a'), recordOf(5, '1'));
  engine.commitNow();
  const open = sizeOf(world, logSegmentFileName(1));
  // A checkpoint starts a new segment, and leaves the previous one unchanged.
  await world.scheduler.settle(engine.checkpoint('copy'));
  assert.equal(sizeOf(world, logSegmentFileName(1)), open);
  put(engine, keyOf('b'), recordOf(6, '1'));
  engine.commitNow();
  await world.scheduler.settle(engine.checkpoint('another'));
  put(engine, keyOf('c'), recordOf(7, '1'));
  engine.commitNow();
  world.restart('dropped');
  world.disk.flipBit(logSegmentFileName(2), 20, 0);
  const again = await world.open({ ...AHEAD, salvage: true });
  assert.deepEqual(
    again.recovery.gaps.map(({ path }) => path),
    [logSegmentFileName(2), logSegmentFileName(3)],
    'its header, and the batches that are missing before the third',
  );
  assert.deepEqual(
    ['a', 'b', 'c'].map((key) => readValue(again, key)),
    ['1', undefined, '1'],
  );
});
