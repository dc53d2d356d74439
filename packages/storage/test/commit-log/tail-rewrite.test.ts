/**
 * Tests that recovery rewrites and syncs the end of the log that is not known to be synced, before it serves that data.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedCrash } from '@torc/sim/crash';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { append, appendEach, openLog } from '../support/log-fixture.ts';
import { RecordingListener, World } from '../support/world.ts';

test('an unsynced batch that is recovered after a process crash survives a later power failure', () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    const world = new World({ cruelty: 1 });
    const { log } = openLog(world);
    appendEach(log, ['a=1', 'b=2']);
    append(log, 'c=3');
    world.disk.faults.set({ laterMs: [1e6, 1e6] });
    world.disk.armCrash({ operation: world.disk.operations + 2, moment: 'before' });
    assert.throws(
      () => log.commitNow(),
      (error) => error instanceof SimulatedCrash,
    );
    world.restartProcess();
    const { lines, recovered } = openLog(world);
    assert.deepEqual(lines, ['a=1', 'b=2', 'c=3']);
    assert.equal(recovered.cutBytes, 0);
    world.restart(mode);
    assert.deepEqual(openLog(world).lines, lines, mode);
  }
});

test('repeated crashes neither lose nor duplicate log entries', () => {
  const world = new World();
  const expected: string[] = [];
  for (let incarnation = 0; incarnation < 12; incarnation += 1) {
    const { log, lines, recovered } = openLog(world, { segmentBytes: 300 });
    assert.deepEqual(lines, expected);
    assert.equal(recovered.nextBatch, expected.length + 1);
    const fresh = Array.from({ length: incarnation % 4 }, (_, n) => `k${incarnation}.${n}=${'v'.repeat(n * 60)}`);
    appendEach(log, fresh);
    expected.push(...fresh);
    if (incarnation % 3 === 0) world.restart('dropped', String(incarnation));
    else world.restartProcess();
  }
});

test('a crash at any disk operation of log recovery loses no entry, whichever unsynced writes survive', () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    for (let operation = 1; ; operation += 1) {
      const world = new World({ seed: operation });
      appendEach(openLog(world).log, ['a=1', 'b=2']);
      world.restartProcess();
      world.disk.armCrash({ operation, moment: 'during' });
      try {
        openLog(world);
      } catch (error) {
        if (!(error instanceof SimulatedCrash)) throw error;
      }
      const done = world.disk.crashed === undefined;
      world.restart(mode, String(operation));
      assert.deepEqual(openLog(world).lines, ['a=1', 'b=2'], `${mode}, operation ${operation}`);
      if (done) break;
    }
  }
});

test('after a clean close, recovery does not rewrite the tail of the log', async () => {
  const world = new World();
  const events = new RecordingListener();
  const { log } = openLog(world, { listener: events });
  appendEach(log, ['a=1', 'b=2']);
  await world.scheduler.settle(log.close());
  world.restart('dropped');
  const { lines, recovered } = openLog(world);
  assert.deepEqual(lines, ['a=1', 'b=2']);
  assert.deepEqual([recovered.nextBatch, recovered.cutBytes], [3, 0]);
  assert.equal(world.probe.counts.get('tail-rewritten'), undefined);
});

test('an entry appended while the log closes is neither written nor reported as durable', async () => {
  const world = new World();
  const { log } = openLog(world);
  appendEach(log, ['a=1']);
  const closed = log.close();
  append(log, 'b=2');
  const batch = log.openBatch;
  await world.scheduler.settle(closed);
  await world.turn();
  assert.ok(log.durableBatch < batch);
  world.restart('dropped');
  assert.deepEqual(openLog(world).lines, ['a=1']);
});

test('a closed log writes no further entries, and refuses calls that need a sync', async () => {
  const world = new World();
  const { log } = openLog(world);
  appendEach(log, ['a=1']);
  await world.scheduler.settle(log.close());
  append(log, 'b=2');
  log.commitNow();
  assert.ok(log.durableBatch < log.openBatch);
  const closed = { code: 'stopped', message: 'the commit log is closed' };
  assert.throws(() => log.commitOrThrow(), closed);
  assert.throws(() => log.boundaryNow(), closed);
  assert.throws(() => log.boundaryLater(() => {}), closed);
  world.restart('dropped');
  assert.deepEqual(openLog(world).lines, ['a=1']);
});
