/**
 * Tests a full disk: the batch is refused and rolled back, deletes use the reserved space, and writes resume
 * automatically.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { SimulatedCrash } from '@torc/sim/crash';
import { SimRandom } from '@torc/sim/random';
import type { Engine } from '../../src/engine.ts';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import { frameOffsets } from '../support/log-fixture.ts';
import { RecordingListener, keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const RESERVE = { reserveBytes: 4096 };
const isFull = (error: unknown): boolean => error instanceof Refusal && error.code === 'disk-full';

interface Bench {
  readonly world: World;
  readonly engine: Engine;
  readonly events: RecordingListener;
}

/** An engine with two keys on a disk with `room` bytes left. */
async function bench(room: number, options: object = RESERVE): Promise<Bench> {
  const world = new World();
  const events = new RecordingListener();
  const engine = await world.open(options, events);
  put(engine, keyOf('a'), recordOf(1, 'old a'));
  put(engine, keyOf('b'), recordOf(2, 'old b'));
  await world.turn();
  world.disk.capacityBytes = world.disk.usedBytes() + room;
  return { world, engine, events };
}

test('a batch that does not fit is refused entirely, truncated from the log and rolled back in memory', async () => {
  const { world, engine, events } = await bench(200);
  const path = logSegmentFileName(engine.recovery.segments);
  const before = frameOffsets(world.disk, path);
  const { count } = engine.parts.memtables.active.memtable;
  const values = engine.valueCount(0);
  put(engine, keyOf('a'), recordOf(3, 'new a'));
  // This value is larger than the reserved disk space.
  put(engine, keyOf('c'), recordOf(4, 'c'.repeat(5000)));
  put(engine, keyOf('a'), recordOf(5, 'newer a'));
  put(engine, keyOf('b'), recordOf(6));
  assert.equal(readValue(engine, 'a'), 'newer a');
  await world.turn();
  assert.deepEqual(events.lines, ['durable 1', 'refused 2']);
  assert.deepEqual(
    ['a', 'b', 'c'].map((key) => readValue(engine, key)),
    ['old a', 'old b', undefined],
  );
  assert.deepEqual([engine.parts.memtables.active.memtable.count, engine.valueCount(0)], [count, values]);
  assert.deepEqual(frameOffsets(world.disk, path), before);
  const size = world.disk.inspect().find((file) => file.path === path)?.sizeBytes;
  assert.equal(size, before.at(-1), 'nothing of the batch is left in the file');
  assert.ok(engine.isFull);
});

test('when the disk fills, the current batch commits using reserved space; then only deletes succeed', async () => {
  const { world, engine, events } = await bench(200);
  put(engine, keyOf('c'), recordOf(3, 'c'.repeat(500)));
  await world.turn();
  assert.ok(engine.isFull);
  for (let n = 0; n < 3; n += 1) assert.throws(() => put(engine, keyOf('d'), recordOf(4, 'd')), isFull);
  put(engine, keyOf('a'), recordOf(5));
  await world.turn();
  assert.deepEqual(events.lines, ['durable 1', 'durable 2', 'durable 3']);
  world.restart('dropped');
  const again = await world.open({ reserveBytes: 0 });
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map((key) => readValue(again, key)),
    [undefined, 'old b', 'c'.repeat(500), undefined],
  );
});

test('writes resume automatically within about a second after disk space is freed', async () => {
  const { world, engine, events } = await bench(200);
  put(engine, keyOf('c'), recordOf(3, 'c'.repeat(500)));
  await world.turn();
  // Simulate another program using the space that the engine freed by deleting its reserve file.
  world.disk.capacityBytes = world.disk.usedBytes() + 1000;
  await world.scheduler.runFor(10_100);
  assert.ok(engine.isFull, 'without room it stays full');
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.scheduler.runFor(500);
  assert.ok(engine.isFull);
  await world.scheduler.runFor(600);
  assert.ok(!engine.isFull);
  put(engine, keyOf('c'), recordOf(4, 'c'.repeat(500)));
  await world.turn();
  assert.equal(events.lines.at(-1), 'durable 3');
  assert.ok((world.probe.counts.get('disk-has-room-again') ?? 0) > 0);
});

test('an engine that starts on a full disk serves reads and deletes', async () => {
  const { world } = await bench(200);
  world.restart('dropped');
  // Leave enough space for the files written at startup, but not for the reserve file.
  if (world.names().includes('reserve')) world.disk.remove('reserve');
  world.disk.capacityBytes = world.disk.usedBytes() + 600;
  const events = new RecordingListener();
  const engine = await world.open(RESERVE, events);
  assert.equal(readValue(engine, 'a'), 'old a');
  assert.throws(() => put(engine, keyOf('c'), recordOf(9, 'c')), isFull);
  put(engine, keyOf('a'), recordOf(10));
  await world.turn();
  assert.equal(readValue(engine, 'a'), undefined);
  assert.match(events.lines.join(), /^durable/);
});

test('a batch that needs a new log segment is refused on a full disk, and succeeds once there is space', async () => {
  const options = { segmentBytes: 600, reserveBytes: 0 };
  for (let room = 0; room < 140; room += 1) {
    const { world, engine, events } = await bench(room, options);
    put(engine, keyOf('c'), recordOf(3, 'c'.repeat(560)));
    await world.turn();
    assert.deepEqual(events.lines, ['durable 1', 'refused 2'], `room for ${room} bytes`);
    world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    await world.scheduler.runFor(1100);
    put(engine, keyOf('c'), recordOf(4, 'c'.repeat(560)));
    await world.turn();
    assert.deepEqual(events.lines, ['durable 1', 'refused 2', 'durable 3'], `room for ${room} bytes`);
    world.restart('dropped');
    assert.equal(readValue(await world.open(options), 'c'), 'c'.repeat(560));
  }
});

test('a segment rollover on a full disk deletes the space reserve file instead of refusing the batch', async () => {
  for (let room = 0; room < 140; room += 20) {
    const { world, engine, events } = await bench(room + 540, { segmentBytes: 600, reserveBytes: 4096 });
    for (const [n, key] of ['c', 'd'].entries()) {
      put(engine, keyOf(key), recordOf(3 + n, key.repeat(400)));
      await world.scheduler.runFor(5);
      if (engine.isFull) break;
    }
    assert.ok(engine.isFull, `room for ${room} bytes`);
    assert.ok(!events.lines.join().includes('refused'), events.lines.join());
    put(engine, keyOf('a'), recordOf(9));
    await world.scheduler.runFor(5);
    assert.equal(engine.durableBatch, engine.openBatch - 1);
  }
});

test('a flush that runs out of space leaves no file, loses no data and is retried', async () => {
  const { world, engine } = await bench(1000, { reserveBytes: 0 });
  put(engine, keyOf('c'), recordOf(3, randomText(600)));
  await world.turn();
  await world.scheduler.settle(engine.flush());
  assert.deepEqual(
    world.names().filter((name) => name.endsWith('.tmp') || name.startsWith('table-')),
    [],
  );
  const image = world.disk.snapshot('dropped');
  assert.equal(readValue(await World.from(image).open(), 'c'), randomText(600));
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.scheduler.runFor(2500);
  assert.ok(world.names().some((name) => name.startsWith('table-')));
  assert.equal(readValue(engine, 'c'), randomText(600));
  assert.ok(!engine.isFull);
});

test('after a crash at any point of startup, the next start restores the reserve file to full size', async () => {
  for (let operation = 1; ; operation += 1) {
    const world = new World({ seed: operation });
    world.disk.armCrash({ operation, moment: 'during' });
    const started = world.disk.alive(world.opening(RESERVE));
    const crashed = await world.scheduler.settle(started).then(
      () => false,
      (error: unknown) => error instanceof SimulatedCrash,
    );
    world.restart('kept');
    await world.open(RESERVE);
    const reserve = world.disk.inspect().find(({ path }) => path === 'reserve');
    assert.equal(reserve?.sizeBytes, RESERVE.reserveBytes, `a crash during operation ${operation}`);
    if (!crashed) break;
  }
});

test('a batch that does not fit is refused even if the full disk also fails the truncation', async () => {
  const { world, engine, events } = await bench(100, { reserveBytes: 0 });
  world.disk.faults.failAlways('truncate', 'full');
  put(engine, keyOf('a'), recordOf(3, 'y'.repeat(200)));
  await world.turn();
  assert.deepEqual(events.lines, ['durable 1', 'refused 2']);
  assert.equal(readValue(engine, 'a'), 'old a');
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.scheduler.runFor(1100);
  put(engine, keyOf('b'), recordOf(4, 'new b'));
  await world.turn();
  assert.equal(events.lines.at(-1), 'durable 3');
  world.restart('dropped');
  const again = await world.open();
  assert.deepEqual([readValue(again, 'a'), readValue(again, 'b')], ['old a', 'new b']);
});

test('a half-written, refused log write is not replayed, even if its missing bytes were all zeros', async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const world = new World({ seed });
    const events = new RecordingListener();
    const engine = await world.open({ aheadBytes: 4096 }, events);
    put(engine, keyOf('a'), recordOf(1, 'old a'));
    await world.turn();
    // The segment is preallocated with zeros. Part of the frame is written; writing the rest and truncating both fail.
    world.disk.faults.set({ shortWrites: 1 });
    world.disk.faults.failNth('write', 2, 'full');
    world.disk.faults.failAlways('truncate', 'full');
    put(engine, keyOf('a'), recordOf(2, '\0'.repeat(1000)));
    await world.turn();
    assert.deepEqual(events.lines, ['durable 1', 'refused 2']);
    world.restartProcess();
    world.disk.faults.heal();
    assert.equal(readValue(await world.open(), 'a'), 'old a', `seed ${seed}`);
  }
});

test('a log write that fits on a nearly full disk succeeds even if preallocation and truncation fail', async () => {
  const { world, engine, events } = await bench(5000, { reserveBytes: 0, aheadBytes: 64 * 1024 });
  world.disk.faults.failAlways('truncate', 'full');
  put(engine, keyOf('a'), recordOf(3, 'x'.repeat(200)));
  await world.turn();
  assert.deepEqual(events.lines, ['durable 1', 'durable 2']);
});

/** Returns text that LZ4 cannot compress. */
function randomText(length: number): string {
  const random = new SimRandom('text');
  return Array.from({ length }, () => String.fromCharCode(32 + random.below(90))).join('');
}
