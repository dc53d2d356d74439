/** Tests the recent latencies that decide whether reads and syncs move to the thread pool. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentP99Latency } from '../src/recent-p99.ts';
import { InlineIoPolicy } from '../src/inline-io-policy.ts';

function observe(into: { observe(durationMs: number): void }, times: number, durationMs: number): void {
  for (let n = 0; n < times; n += 1) into.observe(durationMs);
}

test('the p99 latency is always current, and covers only the most recent samples', () => {
  const p99 = new RecentP99Latency({ window: 200, updateEvery: 100 });
  observe(p99, 98, 1);
  observe(p99, 1, 50);
  assert.equal(p99.ms, 50);
  observe(p99, 1, 1);
  assert.equal(p99.ms, 50, 'the slowest of a hundred');
  observe(p99, 100, 2);
  assert.equal(p99.ms, 2, 'the second slowest of two hundred');
  observe(p99, 100, 3);
  observe(p99, 100, 1);
  assert.equal(p99.ms, 3, 'of the last two hundred, half took 3');
  observe(p99, 100, 1);
  assert.equal(p99.ms, 1);
});

test('on a slow disk, only every 64th operation runs on the main thread, until the disk is fast again', () => {
  const pace = new InlineIoPolicy({ p90: 0.2, p99: 10 });
  assert.ok(pace.isInline);
  observe(pace, 32, 0.2);
  const tried = Array.from({ length: 128 }, () => pace.isInline);
  assert.deepEqual(
    tried.flatMap((inTurn, at) => (inTurn ? [at + 1] : [])),
    [64, 128],
  );
  observe(pace, 256, 0.1);
  assert.deepEqual([pace.isInline, pace.p99Ms], [true, 0.1]);
});

test('when a slow disk becomes fast again, I/O moves gradually from the thread pool back to the main thread', () => {
  const pace = new InlineIoPolicy({ p90: 0.2, p99: 10 });
  const ask = (durationMs: number): number => {
    for (let asked = 1; ; asked += 1) {
      if (!pace.isInline) continue;
      pace.observe(durationMs);
      return asked;
    }
  };
  const row = (count: number): number[] => Array.from({ length: count }, () => ask(0.1));
  const sum = (asked: readonly number[]): number => asked.reduce((all, one) => all + one);
  observe(pace, 256, 5);
  assert.deepEqual(row(9), [64, 64, 64, 64, 32, 32, 32, 32, 16]);
  assert.equal(ask(5), 16, 'one that is slow');
  assert.equal(sum(row(127)), 607);
  assert.equal(pace.p99Ms, 5);
  assert.deepEqual([ask(0.1), pace.p99Ms], [1, 0], 'the spell is forgotten');
  assert.deepEqual([ask(5), ask(5)], [1, 1]);
});

test('I/O moves to the thread pool only if over 10 % of calls are slow or the p99 latency reaches 10 ms', () => {
  const interrupted = (slow: number, durationMs: number): boolean => {
    const pace = new InlineIoPolicy({ p90: 0.2, p99: 10 });
    for (let n = 0; n < 256; n += 1) pace.observe((n * slow) % 100 < slow ? durationMs : 0.05);
    return pace.isInline;
  };
  assert.deepEqual([interrupted(1, 3), interrupted(7, 3), interrupted(11, 3)], [true, true, false]);
  assert.deepEqual([interrupted(3, 9.9), interrupted(3, 10)], [true, false]);
});
