/**
 * Tests that the log is synced on the thread pool while a background job writes, and for one second afterwards. The
 * disk may still be busy with the job's data during that second.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyOf, put, recordOf, World } from '../support/world.ts';

test('log fsyncs run on the thread pool for one second after a flush, then on the main thread again', async () => {
  const world = new World();
  const engine = await world.open();
  let stamp = 0;
  const syncsOnThePool = async (): Promise<number> => {
    const before = world.probe.counts.get('sync-on-the-pool') ?? 0;
    stamp += 1;
    put(engine, keyOf('a'), recordOf(stamp, 'v'));
    await world.scheduler.runFor(50);
    return (world.probe.counts.get('sync-on-the-pool') ?? 0) - before;
  };
  assert.equal(await syncsOnThePool(), 0);
  await world.scheduler.settle(engine.flush());
  // Wait until the files made obsolete by the flush have been removed.
  await world.scheduler.runFor(200);
  assert.equal(await syncsOnThePool(), 1);
  await world.scheduler.runFor(1100);
  assert.equal(await syncsOnThePool(), 0);
});
