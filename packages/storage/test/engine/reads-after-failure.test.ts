/** Tests that an engine stopped by an error never presents unsynced or refused writes as durable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { SYNC_FAILURE_MODES } from '@torc/sim/disk/faults';
import type { Engine } from '../../src/engine.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { RecordingListener, keyOf, put, recordOf, World } from '../support/world.ts';

/** Returns the value that a read gets immediately, or `undefined` if the read must wait for a sync or is refused. */
function shownAsDurable(engine: Engine, key: string): string | undefined {
  const view = new RecordView();
  try {
    engine.read(keyOf(key), view);
  } catch (error) {
    if (error instanceof Refusal) return undefined;
    throw error;
  }
  return view.pendingBatch === 0 ? String.fromCharCode(...view.bytes.subarray(view.start, view.end)) : undefined;
}

for (const cruelty of [0, 1]) {
  for (const failure of SYNC_FAILURE_MODES) {
    test(`after a write fails to sync (${cruelty === 0 ? 'inline' : 'thread pool'}, ${failure}), reads do not report it as durable`, async () => {
      const world = new World({ cruelty });
      const events = new RecordingListener();
      const engine = await world.open({}, events);
      put(engine, keyOf('key'), recordOf(1, 'old'));
      put(engine, keyOf('other'), recordOf(1, 'other'));
      await world.scheduler.runFor(20);
      assert.match(shownAsDurable(engine, 'key') as string, /old$/);
      world.disk.faults.failSync(1, failure);
      put(engine, keyOf('key'), recordOf(2, 'new'));
      await world.scheduler.runFor(20);
      assert.equal(events.lines.at(-1), 'stopped');
      assert.equal(shownAsDurable(engine, 'key'), undefined);
      assert.match(shownAsDurable(engine, 'other') as string, /other$/, 'what was durable before still is');
    });
  }
}

test('if a corrupt log prevents rolling back a refused write, reads never report that write as durable', async () => {
  const world = new World();
  const events = new RecordingListener();
  const engine = await world.open({ segmentBytes: 2000 }, events);
  const keys = Array.from({ length: 40 }, (_, n) => `key ${n}`);
  for (const key of keys) {
    put(engine, keyOf(key), recordOf(1, 'old'.padEnd(40, '.')));
    await world.turn();
  }
  // Corrupt the log, so that the records overwritten by the refused batch cannot be restored from it.
  world.disk.flipBit('log-0000000001', 400, 0);
  world.disk.capacityBytes = world.disk.usedBytes();
  for (const key of keys) put(engine, keyOf(key), recordOf(2, 'refused'.padEnd(40, '.')));
  await world.turn();
  assert.equal(events.lines.at(-1), 'stopped');
  assert.deepEqual(
    keys.filter((key) => shownAsDurable(engine, key)?.includes('refused')),
    [],
  );
});
