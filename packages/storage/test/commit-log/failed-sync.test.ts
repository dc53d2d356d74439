/** Tests that a failed sync stops the log permanently, and that no later batch is reported as durable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { SYNC_FAILURE_MODES } from '@torc/sim/disk/faults';
import type { CommitLog } from '../../src/commit-log/commit-log.ts';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import { append, openLog } from '../support/log-fixture.ts';
import { RecordingListener, World } from '../support/world.ts';

/** Asserts that the log has stopped, stays stopped, and performs no further disk operations. */
async function assertStopped(world: World, log: CommitLog, events: RecordingListener): Promise<void> {
  const told = [...events.lines];
  assert.equal(told.filter((line) => line === 'stopped').length, 1);
  assert.equal(told.at(-1), 'stopped');
  // Let operations that are already on the thread pool complete.
  await world.scheduler.runFor(100);
  const { durableBatch } = log;
  const { operations } = world.disk;
  world.disk.faults.heal();
  for (let n = 0; n < 3; n += 1) {
    assert.throws(
      () => append(log, 'later=1'),
      (error) => error instanceof Refusal && error.code === 'stopped',
    );
    assert.throws(
      () => log.appendState(1, 1),
      (error) => error instanceof Refusal && error.code === 'stopped',
    );
    assert.throws(
      () => log.boundaryNow(),
      (error) => error instanceof Refusal && error.code === 'stopped',
    );
    log.commitNow();
    await world.scheduler.runFor(100);
  }
  await world.scheduler.settle(log.close());
  assert.equal(world.disk.operations, operations, 'nothing more is written, not even a clean end');
  assert.equal(log.durableBatch, durableBatch);
  assert.deepEqual(events.lines, told);
}

for (const cruelty of [0, 1]) {
  const where = cruelty === 0 ? 'inline' : 'on the thread pool';
  for (const how of SYNC_FAILURE_MODES) {
    test(`a sync that fails ${where} (${how}) stops the log permanently`, async () => {
      const events = new RecordingListener();
      const world = new World({ cruelty });
      const { log } = openLog(world, { listener: events });
      append(log, 'a=1');
      await world.turn();
      world.disk.faults.failSync(1, how);
      append(log, 'b=2');
      await world.turn();
      assert.deepEqual(events.lines, ['durable 1', 'stopped']);
      await assertStopped(world, log, events);
      world.restart('dropped');
      const { lines } = openLog(world);
      assert.equal(lines[0], 'a=1');
      assert.deepEqual(
        lines.slice(1).filter((line) => line !== 'b=2'),
        [],
      );
    });
  }
}

test('a write that fails with an error other than a full disk stops the log', async () => {
  const events = new RecordingListener();
  const world = new World();
  const { log } = openLog(world, { listener: events });
  world.disk.faults.failNth('write');
  append(log, 'a=1');
  await world.turn();
  assert.deepEqual(events.lines, ['stopped']);
  await assertStopped(world, log, events);
});

test('entries appended while a failing sync runs on the thread pool are never written', async () => {
  const events = new RecordingListener();
  const world = new World({ cruelty: 1, faults: { laterMs: [10, 10] } });
  const { log } = openLog(world, { listener: events });
  world.disk.faults.failSync(1, 'dirty');
  append(log, 'a=1');
  await world.turn();
  append(log, 'b=2');
  await world.scheduler.runFor(100);
  assert.deepEqual(events.lines, ['stopped']);
  await assertStopped(world, log, events);
});

for (const how of SYNC_FAILURE_MODES) {
  test(`a failed sync (${how}) of a full segment disables the log, even with another sync in flight`, async () => {
    const events = new RecordingListener();
    const world = new World({ cruelty: 1, faults: { laterMs: [10, 10] } });
    const { log } = openLog(world, { listener: events, segmentBytes: 200 });
    append(log, 'a=1');
    await world.turn();
    append(log, `b=${'x'.repeat(200)}`);
    world.disk.faults.failSync(1, how);
    log.commitNow();
    assert.deepEqual(events.lines, ['stopped']);
    await assertStopped(world, log, events);
  });

  test(`the log stops permanently if a blocking commit fails to sync (${how}) during a segment rollover`, async () => {
    // At 5 ms the thread pool is syncing the old segment, and at 15 ms the new one.
    for (const ms of [5, 15]) {
      const events = new RecordingListener();
      const world = new World({ cruelty: 1, faults: { laterMs: [10, 10] } });
      const { log } = openLog(world, { listener: events });
      append(log, 'a=1');
      const told = log.boundaryLater(() => {}).catch((error: unknown) => error);
      await world.scheduler.runFor(ms);
      append(log, 'b=2');
      world.disk.faults.failSync(1, how);
      log.commitNow();
      assert.equal(events.lines.at(-1), 'stopped', `after ${ms} ms`);
      await assertStopped(world, log, events);
      assert.ok((await world.scheduler.settle(told)) instanceof Refusal);
      world.restart('dropped');
      assert.ok(!openLog(world).lines.includes('b=2'));
    }
  });

  test(`a failed main-thread sync (${how}) cancels a pending rollover, so no new segment is created`, async () => {
    const events = new RecordingListener();
    const world = new World({ cruelty: 1, faults: { laterMs: [10, 10] } });
    const { log } = openLog(world, { listener: events });
    append(log, 'a=1');
    const told = log.boundaryLater(() => {}).catch((error: unknown) => error);
    await world.scheduler.runFor(5);
    world.disk.faults.failSync(1, how);
    log.commitNow();
    assert.deepEqual(events.lines, ['stopped']);
    await assertStopped(world, log, events);
    assert.ok((await world.scheduler.settle(told)) instanceof Refusal);
    assert.ok(!world.names().includes(logSegmentFileName(2)), 'the next segment has no name');
    world.restart('dropped');
    openLog(world);
  });

  test(`the log stops permanently if a sync fails (${how}) in a blocking segment rollover`, async () => {
    const events = new RecordingListener();
    const world = new World({ cruelty: 1, faults: { laterMs: [10, 10] } });
    const { log } = openLog(world, { listener: events });
    append(log, 'a=1');
    await world.turn();
    world.disk.faults.failSync(1, how);
    assert.throws(() => log.boundaryNow());
    assert.deepEqual(events.lines, ['stopped']);
    await assertStopped(world, log, events);
  });
}
