/**
 * Tests the logging of background jobs. Repeated failures log one line, and recovery logs another. A slow flush also
 * logs one line.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackgroundJobMonitor } from '../../src/log/job-monitor.ts';
import { LogLines } from './log-lines.ts';

test('a series of job failures is logged once when it begins and once when it ends', () => {
  const lines = new LogLines();
  const watch = new BackgroundJobMonitor(lines.log);
  for (let i = 0; i < 3; i += 1) watch.ended('flush', 10, new Error('no room'));
  watch.ended('compact', 10, undefined);
  watch.ended('flush', 10, undefined);
  watch.ended('flush', 10, undefined);
  assert.deepEqual(lines.take(), [
    { event: 'job-failed', job: 'flush', error: 'no room' },
    { event: 'job-works', job: 'flush', failures: 3 },
  ]);
  const { done, failed } = watch.stats.get('flush') ?? {};
  assert.deepEqual([done, failed], [2, 3]);
});

test('a slow flush is logged, but a slow compaction, which is throttled, is not', () => {
  const lines = new LogLines();
  const watch = new BackgroundJobMonitor(lines.log);
  watch.ended('compact', 60_000, undefined);
  watch.ended('flush', 4999, undefined);
  watch.ended('flush', 5000.4, undefined);
  assert.deepEqual(lines.take(), [{ event: 'flush-slow', tookMs: 5000 }]);
});

test('a job that shutdown aborts is not reported as failed', () => {
  const lines = new LogLines();
  const watch = new BackgroundJobMonitor(lines.log);
  watch.close();
  watch.ended('compact', 10, new Error('told to end'));
  assert.deepEqual(lines.take(), []);
  assert.equal(watch.stats.get('compact')?.failed, 0);
});
