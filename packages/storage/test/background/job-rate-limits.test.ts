/**
 * Tests that running compactions and scrubs follow the rate set by the node's scheduler, but are never throttled so
 * much that writers would wait.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import { compactionRateLimit, JobRateLimits } from '../../src/background/job-rate-limits.ts';
import { writePressureOf } from '../../src/background/pressure.ts';
import {
  JOB_CONTROL_BUFFER_BYTES,
  CONTROL_BUFFER_COMPACTION_RATE_INDEX,
  CONTROL_BUFFER_SCRUB_RATE_INDEX,
} from '../../src/jobs/job-codec.ts';
import { JobThrottle } from '../../src/jobs/job-throttle.ts';

const AT_EASE = { runs: 4, tierBacklog: 0, writeBytesPerSecond: 1000, isDiskFull: false, isAwaited: false };

test('with many runs, compaction yields to clients only as far as the write rate allows', () => {
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, runs: 8 }), 600);
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, runs: 10 }), 16_000);
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, runs: 30, writeBytesPerSecond: 20 }), 320);
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, runs: 30, writeBytesPerSecond: 0 }), 250);
  assert.equal(compactionRateLimit(1000, 1, { ...AT_EASE, runs: 10, writeBytesPerSecond: 0 }), 0);
});

test('compaction has no limit before writes are throttled or on a full disk, and speeds up if a caller waits', () => {
  assert.equal(compactionRateLimit(1000, 0.25, AT_EASE), 250);
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, tierBacklog: 1.5 }), 0);
  assert.equal(writePressureOf({ tierBacklog: 1.5, unflushedBytes: 0, memtableBytes: 1, flushBytesPerSecond: 1 }), 0);
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, isDiskFull: true }), 0);
  assert.equal(compactionRateLimit(1000, 0.25, { ...AT_EASE, isAwaited: true }), 1000);
  assert.equal(compactionRateLimit(0, 0.25, AT_EASE), 0);
});

for (const [job, word, ownRate] of [
  ['compaction', CONTROL_BUFFER_COMPACTION_RATE_INDEX, undefined],
  ['scrub', CONTROL_BUFFER_SCRUB_RATE_INDEX, 1000],
] as const) {
  test(`a rate limit lowered during a ${job} applies from then on, and is not polled after the job ends`, async () => {
    const scheduler = new Scheduler();
    const clock = new SimClock(scheduler);
    const control = new SharedArrayBuffer(JOB_CONTROL_BUFFER_BYTES);
    const rates = new JobRateLimits(clock);
    let asked = 0;
    rates.share = (): number => {
      asked += 1;
      return clock.monotonicMs() < 10_000 ? 1 : 0.25;
    };
    const run = async (): Promise<void> => {
      const pace = new JobThrottle(clock, control, job, ownRate);
      for (let bytes = 0; bytes < 11_000; bytes += 50) await pace.throttle(50);
    };
    await scheduler.settle(
      rates.pace(job, (share) => void Atomics.store(new Int32Array(control), word, 1000 * share), run),
    );
    assert.ok(Math.abs(clock.monotonicMs() - 14_000) < 1000, String(clock.monotonicMs()));
    const askedAtEnd = asked;
    await scheduler.runFor(10_000);
    assert.equal(asked, askedAtEnd);
  });
}

test('a rate-limited job works in short pieces, and does not make up for a long delay in one burst', async () => {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const pace = new JobThrottle(clock, new SharedArrayBuffer(JOB_CONTROL_BUFFER_BYTES), 'scrub', 1_000_000);
  assert.equal(pace.pieceBytes(1_000_000), 32 * 1024);
  await scheduler.runFor(1000);
  await scheduler.settle(pace.throttle(1));
  await scheduler.settle(pace.throttle(100_000));
  assert.ok(clock.monotonicMs() >= 1080, String(clock.monotonicMs()));
});
