/** Tests batches that are written in parts, over several event-loop turns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes, dataViewOf } from '@torc/base/bytes';
import { largeBuffers } from '@torc/base/large-buffers';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { BatchBuffer } from '../../src/commit-log/batch-buffer.ts';
import { FORMAT_VERSION_WITH_COLLECTIONS } from '../../src/commit-log/frame.ts';
import { append, appendEach, openLog } from '../support/log-fixture.ts';
import { RecordingListener, World } from '../support/world.ts';

const PART_BYTES = 5000;
const LARGE = `large=${'v'.repeat(8 * PART_BYTES)}`;

/** Returns a log with one durable batch, and a large one that is still open. */
function openWithLargeBatch() {
  const world = new World();
  const events = new RecordingListener();
  const { log } = openLog(world, { listener: events, largeBatchBytes: 4 * PART_BYTES });
  appendEach(log, ['a=1']);
  append(log, LARGE);
  const partCount = () => world.probe.counts.get('batch-written-in-parts') ?? 0;
  const runUntilParts = async (count: number) => {
    assert.ok(await world.scheduler.runUntil(() => partCount() === count, 100));
  };
  return { world, events, log, partCount, runUntilParts };
}

function linesAfterPowerFailure(world: World): readonly string[] {
  world.restart('dropped');
  return openLog(world).lines;
}

test('each event-loop turn writes one part, and entries that arrive meanwhile join the batch', async () => {
  const { world, events, log, runUntilParts } = openWithLargeBatch();
  await runUntilParts(1);
  append(log, 'b=2');
  const sizes = [world.disk.usedBytes()];
  const measure = () => {
    sizes.push(world.disk.usedBytes());
    if (log.openBatch === 2) world.clock.onTurnEnd(measure);
  };
  world.clock.onTurnEnd(measure);
  await world.scheduler.runFor(100);
  const growth = sizes.slice(1).map((size, turn) => size - (sizes[turn] as number));
  assert.ok(growth.length >= 7 && Math.max(...growth) <= PART_BYTES + 4096, growth.join());
  assert.deepEqual(events.lines, ['durable 1', 'durable 2']);
  assert.deepEqual(linesAfterPowerFailure(world), ['a=1', LARGE, 'b=2']);
});

test('a batch that grows by further large entries does not copy its earlier ones', async (t) => {
  const { world, log, runUntilParts } = openWithLargeBatch();
  const take = t.mock.method(largeBuffers, 'take');
  const lines = [1, 2, 3].map((n) => `k${n}=${`${n}`.repeat(300_000 + n)}`);
  for (const [n, line] of lines.entries()) {
    await runUntilParts(2 * n + 1);
    append(log, line);
  }
  await world.scheduler.runFor(100);
  const sizes = take.mock.calls.map(({ arguments: [length] }) => length);
  assert.ok(sizes.length > 0 && Math.max(...sizes) < 600_000, sizes.join());
  assert.equal(log.durableBatch, 2);
  assert.deepEqual(linesAfterPowerFailure(world), ['a=1', LARGE, ...lines]);
});

test('a crash after any part loses only the open batch', async () => {
  const { world, runUntilParts } = openWithLargeBatch();
  for (let parts = 1; parts <= 8; parts += 1) {
    await runUntilParts(parts);
    for (const mode of UNSYNCED_DATA_LOSS_MODES)
      assert.deepEqual(openLog(World.from(world.disk.snapshot(mode))).lines, ['a=1'], `${mode} after ${parts} parts`);
  }
});

test('a synchronous commit completes a batch that is partly written', async () => {
  const { world, log, runUntilParts } = openWithLargeBatch();
  await runUntilParts(3);
  appendEach(log, ['b=2', 'c=3']);
  assert.deepEqual(linesAfterPowerFailure(world), ['a=1', LARGE, 'b=2', 'c=3']);
});

test('preallocation does not overwrite the parts of a batch', async () => {
  const world = new World();
  const { log } = openLog(world, { largeBatchBytes: 4 * PART_BYTES, aheadBytes: 1024 });
  append(log, LARGE);
  await world.scheduler.runFor(100);
  assert.deepEqual(linesAfterPowerFailure(world), [LARGE]);
});

test('a segment boundary waits for the parts of the batch before it', async () => {
  const { world, log, partCount } = openWithLargeBatch();
  let partsAtBoundary = 0;
  await world.scheduler.settle(log.boundaryLater(() => (partsAtBoundary = partCount())));
  assert.equal(partsAtBoundary, 8);
  assert.deepEqual(linesAfterPowerFailure(world), ['a=1', LARGE]);
});

test('a batch starts again after its parts were truncated, or were left in a segment of an older version', async () => {
  for (const interruption of ['trim', 'raise']) {
    const { world, log, runUntilParts } = openWithLargeBatch();
    await runUntilParts(3);
    if (interruption === 'trim') log.trim();
    else log.raiseVersion(FORMAT_VERSION_WITH_COLLECTIONS);
    await world.scheduler.runFor(100);
    assert.deepEqual(linesAfterPowerFailure(world), ['a=1', LARGE], interruption);
  }
});

test('a batch that fills the disk between two parts is refused, and the log continues', async () => {
  const { world, events, log, runUntilParts } = openWithLargeBatch();
  await runUntilParts(3);
  world.disk.capacityBytes = world.disk.usedBytes() + 100;
  await world.scheduler.runFor(100);
  appendEach(log, ['b=2']);
  assert.deepEqual(events.lines, ['durable 1', 'refused 2', 'durable 3']);
  assert.deepEqual(linesAfterPowerFailure(world), ['a=1', 'b=2']);
});

test('a part that cannot be written stops the log', async () => {
  const { world, events, runUntilParts } = openWithLargeBatch();
  await runUntilParts(3);
  world.disk.faults.failNth('write');
  await world.scheduler.runFor(100);
  assert.deepEqual(events.lines, ['durable 1', 'stopped']);
});

test('a batch that grows faster than it is written is still committed', async () => {
  const { world, log, runUntilParts } = openWithLargeBatch();
  await runUntilParts(1);
  let turns = 0;
  const grow = () => {
    append(log, LARGE);
    turns += 1;
    if (log.openBatch === 2 && turns < 100) world.clock.onTurnEnd(grow);
  };
  grow();
  await world.scheduler.runFor(100);
  assert.ok(turns < 30, `${turns} turns`);
});

test('the next batch does not overwrite entries that a send queue still holds', () => {
  largeBuffers.enable({ setTimer() {}, collectGarbage() {}, externalBytes: () => 0 });
  const batch = new BatchBuffer();
  const add = (letter: string) => batch.append(0, dataViewOf(asciiBytes(letter.repeat(1 << 20))), 0, 1, 1 << 20);
  add('a');
  const held = batch.bytes.subarray(1000, batch.end);
  assert.ok(largeBuffers.retain(held));
  batch.clear();
  add('b');
  assert.ok(held.length > 0 && held.every((byte) => byte === 0x61));
});

test('a full chunk returns to the pool when both its batch and a send queue have released it', () => {
  largeBuffers.enable({ setTimer() {}, collectGarbage() {}, externalBytes: () => 0 });
  const batch = new BatchBuffer();
  batch.append(0, new DataView(new ArrayBuffer(2 << 20)), 0, 1, 2 << 20);
  const held = batch.bytes.subarray(1000, batch.end);
  assert.ok(largeBuffers.retain(held));
  const { spareBytes } = largeBuffers;
  batch.startChunk();
  batch.clear();
  assert.equal(largeBuffers.spareBytes, spareBytes);
  largeBuffers.give(held);
  assert.ok(largeBuffers.spareBytes > spareBytes);
});

test('a batch of many entries takes buffers of at most four times its size in total', (t) => {
  const take = t.mock.method(largeBuffers, 'take');
  const batch = new BatchBuffer();
  const entry = new DataView(new ArrayBuffer(1 << 20));
  for (let n = 0; n < 100; n += 1) batch.append(0, entry, 0, 1, entry.byteLength);
  const takenBytes = take.mock.calls.reduce((sum, { arguments: [length] }) => sum + length, 0);
  assert.ok(takenBytes <= 4 * batch.end, `${takenBytes} bytes`);
});
