/**
 * Tests write backpressure. The delay is zero without a backlog and rises smoothly with it. It never stops or refuses
 * writes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import {
  largeWriteIntervalMs,
  writeDelayMs,
  writePressureOf,
  type FlushAndCompactionBacklog,
} from '../../src/background/pressure.ts';
import { keyOf, put, recordOf, World } from '../support/world.ts';

const NOTHING: FlushAndCompactionBacklog = {
  unflushedBytes: 0,
  memtableBytes: 1000,
  tierBacklog: 0,
  flushBytesPerSecond: 1e6,
};

test('the write delay is 0 without a backlog, rises smoothly with it, and is at most 500 ms', () => {
  for (const unflushedBytes of [0, 500, 1000, 2000]) {
    assert.equal(writeDelayMs(100_000, { ...NOTHING, unflushedBytes }), 0);
  }
  for (const tierBacklog of [0, 1, 2]) assert.equal(writeDelayMs(100_000, { ...NOTHING, tierBacklog }), 0);
  assert.ok(writeDelayMs(100_000, { ...NOTHING, tierBacklog: 2.1 }) > 0);
  for (const bytes of [1, 1000, 100_000, 1e9]) {
    let [before, pressure] = [-1, -1];
    for (let unflushedBytes = 2001; unflushedBytes < 20_000; unflushedBytes += 7) {
      const backlog = { ...NOTHING, unflushedBytes };
      const delay = writeDelayMs(bytes, backlog);
      assert.ok(Number.isFinite(delay) && delay >= before && delay <= 500, `${delay} after ${before}`);
      assert.ok(writePressureOf(backlog) >= pressure && writePressureOf(backlog) <= 1);
      if (pressure >= 0) assert.ok(writePressureOf(backlog) - pressure < 0.01, 'no jump');
      [before, pressure] = [delay, writePressureOf(backlog)];
    }
  }
});

test('slow flushes delay writers without refusing them, and memory stays bounded', async () => {
  const memtableBytes = 64 * 1024;
  const world = new World({ jobMs: [30, 30] });
  const engine = await world.open({ memtableBytes, segmentBytes: 16 * 1024, codec: 0 });
  let max = 0;
  // Each writer waits until its write is durable, as clients do.
  for (let n = 0; n < 300; n += 1) {
    const batch = engine.openBatch;
    for (let k = 0; k < 8; k += 1) put(engine, keyOf(`key ${n} ${k}`), recordOf(8 * n + k + 1, 'v'.repeat(2000)));
    await world.scheduler.runUntil(() => engine.durableBatch >= batch, 60_000);
    assert.ok(engine.durableBatch >= batch, 'no writer waits for ever');
    max = Math.max(max, engine.parts.memtables.usedBytes);
  }
  assert.ok((world.probe.counts.get('batch-delayed') ?? 0) > 0, 'writers were slowed');
  assert.ok(max < 8 * memtableBytes, `${max} bytes not flushed`);
});

test('if writers ignore backpressure, writes are refused so that memtable memory stays bounded', async () => {
  const memtableBytes = 64 * 1024;
  const world = new World({ jobMs: [3000, 3000] });
  const engine = await world.open({ memtableBytes, segmentBytes: 16 * 1024, codec: 0 });
  let [max, refused] = [0, 0];
  for (let n = 0; n < 1500; n += 1) {
    try {
      put(engine, keyOf(`key ${n}`), recordOf(n + 1, 'v'.repeat(1000)));
    } catch (error) {
      assert.ok(error instanceof Refusal && error.code === 'memory-full');
      refused += 1;
    }
    engine.commitNow();
    await Promise.resolve();
    max = Math.max(max, engine.parts.memtables.usedBytes);
  }
  assert.ok(max < 9 * memtableBytes && refused > 0, `${max / memtableBytes} memtables not flushed, ${refused} refused`);
  await world.scheduler.runFor(60_000);
  put(engine, keyOf('later'), recordOf(9999, 'x'));
});

test('the interval between large writes grows with the unflushed data, until writes are rejected', () => {
  const intervalsMs = [2.5, 3, 4.5, 6, 8, 9].map((memtables) => Math.round(largeWriteIntervalMs(memtables * 100, 100)));
  assert.deepEqual(intervalsMs, [0, 2000, 6000, 10_000, 10_000, 2000]);
});
