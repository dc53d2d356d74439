/** Tests group commit: which writes share a sync, which thread runs it, and the order of acknowledgements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CommitLog } from '../../src/commit-log/commit-log.ts';
import { append, openLog } from '../support/log-fixture.ts';
import { SyncCounter } from '../support/sync-counter.ts';
import { RecordingListener, World } from '../support/world.ts';

interface Bench {
  readonly world: World;
  readonly log: CommitLog;
  readonly syncs: SyncCounter;
  readonly events: RecordingListener;
}

function bench(cruelty = 0): Bench {
  const world = new World({ cruelty });
  const syncs = new SyncCounter(world.disk);
  const events = new RecordingListener();
  const { log } = openLog(world, { listener: events, ports: { ...world.ports(), disk: syncs } });
  syncs.now = 0;
  return { world, log, syncs, events };
}

test('all writes of an event-loop turn share one sync, which runs inline on a fast disk', async () => {
  const { world, log, syncs, events } = bench();
  for (let n = 0; n < 100; n += 1) append(log, `k=${n}`);
  assert.deepEqual(events.lines, []);
  await world.turn();
  assert.deepEqual([syncs.now, syncs.later], [1, 0]);
  assert.deepEqual(events.lines, ['durable 1']);
});

test('an event-loop turn without writes causes no sync', async () => {
  const { world, log, syncs } = bench();
  await world.scheduler.runFor(1000);
  log.commitNow();
  assert.equal(syncs.syncs, 0);
});

test('writes that arrive during a thread-pool sync share the next sync', async () => {
  const { world, log, syncs, events } = bench(1);
  world.disk.faults.set({ laterMs: [10, 10] });
  append(log, 'a=1');
  await world.turn();
  for (let turn = 0; turn < 5; turn += 1) {
    append(log, `b=${turn}`);
    append(log, `c=${turn}`);
    await world.turn();
  }
  assert.deepEqual([syncs.now, syncs.later], [0, 1]);
  assert.deepEqual(events.lines, []);
  await world.scheduler.runFor(100);
  assert.deepEqual([syncs.now, syncs.later, syncs.maxInFlight], [0, 2, 1]);
  assert.deepEqual(events.lines, ['durable 1', 'durable 2']);
});

test('under steady writes, thread-pool syncs never overlap and batches become durable in order', async () => {
  const { world, log, syncs, events } = bench(1);
  world.disk.faults.set({ laterMs: [1, 20], shortWrites: 0.5 });
  for (let turn = 0; turn < 300; turn += 1) {
    append(log, `k=${turn}`);
    await world.turn();
  }
  await world.scheduler.runFor(100);
  assert.equal(syncs.maxInFlight, 1);
  assert.ok(syncs.later > 10 && syncs.later < 150, `${syncs.later} syncs for 300 turns`);
  const order = events.lines.map((line) => Number(line.replace('durable ', '')));
  assert.deepEqual(
    order,
    Array.from({ length: order.length }, (_, at) => at + 1),
  );
  assert.equal(log.durableBatch, log.openBatch - 1);
});

test('a blocking commit during a background sync makes all batches durable and notifies listeners once', async () => {
  const { world, log, syncs, events } = bench(1);
  world.disk.faults.set({ laterMs: [10, 10] });
  append(log, 'a=1');
  await world.turn();
  append(log, 'b=2');
  log.commitNow();
  assert.deepEqual(events.lines, ['durable 2']);
  await world.scheduler.runFor(100);
  assert.deepEqual(events.lines, ['durable 2']);
  assert.deepEqual([syncs.now, syncs.later], [1, 1]);
});

test('syncs move to the thread pool when the disk is slow, and run inline again when it is fast', async () => {
  const { world, log, syncs } = bench();
  world.disk.faults.set({ nowMs: 3, laterMs: [0, 0.1] });
  await write(32);
  assert.deepEqual([syncs.now, syncs.later], [32, 0]);
  await write(128);
  assert.deepEqual([syncs.now, syncs.later], [34, 126], 'one in 64 is tried in the turn');
  assert.ok(log.syncSummary().syncP99Ms >= 3);
  world.disk.faults.set({ nowMs: 0 });
  await write(256 * 64);
  const { now, later } = syncs;
  await write(10);
  assert.deepEqual([syncs.now, syncs.later], [now + 10, later]);

  async function write(count: number): Promise<void> {
    for (let n = 0; n < count; n += 1) {
      append(log, 'k=v');
      await world.scheduler.runFor(10);
    }
  }
});

test('the log reports a batch as pending from its first write until it is synced', async () => {
  const { world, log } = bench(1);
  world.disk.faults.set({ laterMs: [10, 10] });
  assert.equal(log.pendingBatch(1), 0);
  append(log, 'a=1');
  assert.equal(log.pendingBatch(1), 1);
  await world.turn();
  append(log, 'b=2');
  assert.deepEqual([log.pendingBatch(1), log.pendingBatch(2), log.pendingBatch(3)], [1, 2, 0]);
  await world.scheduler.runFor(100);
  assert.deepEqual([log.pendingBatch(1), log.pendingBatch(2), log.pendingBatch(3)], [0, 0, 0]);
});

test('short writes are continued, so every batch survives a power failure', async () => {
  const { world, log, events } = bench();
  world.disk.faults.set({ shortWrites: 1 });
  const lines = Array.from({ length: 20 }, (_, n) => `k${n}=${'v'.repeat(n * 37)}`);
  for (const line of lines) {
    append(log, line);
    await world.turn();
  }
  assert.equal(events.lines.length, lines.length);
  world.restart('dropped');
  assert.deepEqual(openLog(world).lines, lines);
});

test('a segment ends with the batch that reaches its target size, and all segments are recovered', async () => {
  const world = new World();
  const segmentBytes = 400;
  const { log } = openLog(world, { segmentBytes });
  const lines = Array.from({ length: 30 }, (_, n) => `k${n}=${'v'.repeat(n === 17 ? 5000 : n * 7)}`);
  for (const line of lines) {
    append(log, line);
    await world.turn();
  }
  const sizes = world.disk.inspect().map(({ sizeBytes }) => sizeBytes);
  // Only the empty last segment is below `segmentBytes`, and only the one with the large batch is far above it.
  assert.deepEqual(sizes.filter((size) => size < segmentBytes).length, 1);
  assert.equal(sizes.filter((size) => size > 2 * segmentBytes).length, 1);
  assert.ok(sizes.length > 10);
  world.restart('dropped');
  assert.deepEqual(openLog(world, { segmentBytes }).lines, lines);
});
