/**
 * Tests `syncEveryMs`: writes are acknowledged before a timer syncs them, and a power failure loses at most that
 * interval.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordingListener, keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const EVERY = { syncEveryMs: 100 };

test('with syncEveryMs, a batch is acknowledged at once but survives power loss only after the timer', async () => {
  const world = new World();
  const events = new RecordingListener();
  const engine = await world.open(EVERY, events);
  put(engine, keyOf('a'), recordOf(1, 'one'));
  await world.turn();
  assert.deepEqual(events.lines, ['durable 1']);
  await world.scheduler.runFor(200);
  put(engine, keyOf('b'), recordOf(2, 'two'));
  await world.turn();
  assert.deepEqual(events.lines, ['durable 1', 'durable 2']);
  world.restart('dropped');
  const again = await world.open(EVERY);
  assert.equal(readValue(again, 'a'), 'one');
  assert.equal(readValue(again, 'b'), undefined, 'what was not synced yet is lost: that is the bargain');
});

test('with syncEveryMs, neither a process crash nor a clean shutdown loses a write', async () => {
  const world = new World();
  const engine = await world.open(EVERY);
  put(engine, keyOf('a'), recordOf(1, 'one'));
  await world.turn();
  world.restartProcess();
  const again = await world.open(EVERY);
  assert.equal(readValue(again, 'a'), 'one');
  put(again, keyOf('b'), recordOf(2, 'two'));
  await world.scheduler.settle(again.close());
  world.restart('dropped');
  assert.equal(readValue(await world.open(EVERY), 'b'), 'two');
});

test('with syncEveryMs, a segment is synced before the next begins, so power loss drops only the tail', async () => {
  const world = new World();
  const engine = await world.open({ ...EVERY, syncEveryMs: 10_000, segmentBytes: 4096 });
  for (let n = 0; n < 60; n += 1) {
    put(engine, keyOf(`key ${n}`), recordOf(n + 1, 'v'.repeat(200)));
    await world.turn();
  }
  world.restart('dropped');
  const again = await world.open(EVERY);
  const there = Array.from({ length: 60 }, (_, n) => readValue(again, `key ${n}`) !== undefined);
  const lost = there.indexOf(false);
  assert.ok(lost > 20, `only what the last segment held may be lost, not from ${lost} on`);
  assert.ok(!there.slice(lost).includes(true), 'what is lost is the end');
});

test('a write made during a slow periodic sync is synced later, even if no other write follows', async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const world = new World({ seed, faults: { laterMs: [150, 150] } });
    const engine = await world.open(EVERY);
    put(engine, keyOf('a'), recordOf(1, 'one'));
    // The timer starts the sync of this write after 100 ms.
    await world.scheduler.runFor(120);
    put(engine, keyOf('b'), recordOf(2, 'two'));
    await world.scheduler.runFor(60_000);
    world.restart('dropped');
    const again = await world.open(EVERY);
    assert.deepEqual([readValue(again, 'a'), readValue(again, 'b')], ['one', 'two'], `seed ${seed}`);
  }
});

test('a clean shutdown syncs the log even if the disk has no space for the shutdown marker', async () => {
  const world = new World();
  const engine = await world.open(EVERY);
  put(engine, keyOf('a'), recordOf(1, 'one'));
  await world.turn();
  world.disk.capacityBytes = world.disk.usedBytes();
  await world.scheduler.settle(engine.close());
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  world.restart('dropped');
  assert.equal(readValue(await world.open(), 'a'), 'one');
});
