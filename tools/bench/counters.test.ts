/** Tests how the benchmarks turn Torc's metrics into counts per operation. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { increasePerOperation, parseMetrics } from './counters.ts';

test('the series of a metric are added up, and only counters have an increase', () => {
  const pageAt = (n: number): string =>
    [
      '# TYPE torc_jobs_total counter',
      `torc_jobs_total{kind="flush",outcome="done"} ${n}`,
      `torc_jobs_total{kind="a } b"} ${2 * n}`,
      `torc_sync_seconds_bucket{le="+Inf"} ${n}`,
      `torc_sync_seconds_count ${n}`,
      `torc_runs ${n}`,
    ].join('\n');
  const [before, after] = [parseMetrics(pageAt(10)), parseMetrics(pageAt(30))];
  assert.deepEqual(before, { torc_jobs_total: 30, torc_sync_seconds_count: 10, torc_runs: 10 });
  assert.deepEqual(increasePerOperation({ ...before, readCalls: 5 }, { ...after, readCalls: 15 }, 10), {
    torc_jobs_total: 6,
    torc_sync_seconds_count: 2,
    readCalls: 1,
  });
});
