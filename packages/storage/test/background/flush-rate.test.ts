/** Tests that a flush is spread out while writes are slow, and runs at full speed when that is needed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flushRateLimit } from '../../src/background/flush-rate.ts';
import { keyOf, put, recordOf, World } from '../support/world.ts';

const MIB = 1024 * 1024;

test('the flush rate follows the write rate, and has no limit near full speed or when the flush is urgent', () => {
  const demand = { bytes: 60 * MIB, writeBytesPerSecond: MIB, fullBytesPerSecond: 100 * MIB, isUrgent: false };
  assert.equal(flushRateLimit(demand), 6 * MIB);
  assert.equal(flushRateLimit({ ...demand, writeBytesPerSecond: 10 * MIB }), 40 * MIB);
  assert.equal(flushRateLimit({ ...demand, writeBytesPerSecond: 13 * MIB }), 0);
  assert.equal(flushRateLimit({ ...demand, isUrgent: true }), 0);
});

/** Starts the flush of 2 MiB, which takes 500 ms at the lowest rate, and lets it run for 50 ms. */
async function beginFlush() {
  const world = new World({ jobMs: [0.1, 0.1] });
  const engine = await world.open({ memtableBytes: 2 * MIB, segmentBytes: 8 * MIB, logBytes: 64 * MIB, codec: 0 });
  engine.parts.control.rates.share = () => 1;
  let stamp = 0;
  const fill = async (): Promise<void> => {
    for (let n = 0; n < 132; n += 1) put(engine, keyOf(`key ${++stamp}`), recordOf(stamp, new Uint8Array(16_000)));
    await world.scheduler.runFor(50);
  };
  const flushMs = async (): Promise<number> => {
    const beganMs = world.scheduler.nowMs();
    await world.scheduler.runUntil(() => engine.parts.memtables.frozen.length === 0, 5000);
    return world.scheduler.nowMs() - beganMs;
  };
  await fill();
  assert.equal(engine.parts.memtables.frozen.length, 1);
  return { engine, fill, flushMs };
}

test('a flush is spread out while no more writes arrive', async () => {
  const tookMs = await (await beginFlush()).flushMs();
  assert.ok(tookMs > 400 && tookMs < 600, `${tookMs} ms`);
});

test('a flush speeds up at once when an operation waits for it', async () => {
  const { engine, flushMs } = await beginFlush();
  const flushed = engine.flush();
  const tookMs = await flushMs();
  await flushed;
  assert.ok(tookMs < 100, `${tookMs} ms`);
});

test('a flush speeds up when the next memtable is full', async () => {
  const { fill, flushMs } = await beginFlush();
  await fill();
  const tookMs = await flushMs();
  assert.ok(tookMs < 250, `${tookMs} ms`);
});
