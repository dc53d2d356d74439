/** The figures over time: rates from counters, the history of the last hour, and the end times of background work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHART_HISTORY_MS, type NodeLoadMetrics } from '@torc/dashboard/model';
import type { MemberHealthReport } from '../../../src/health/member-report.ts';
import { LoadHistory, SAMPLE_INTERVAL_MS } from '../../../src/http/page/load-history.ts';
import { NodeLoadMeter } from '../../../src/http/page/load-meter.ts';
import { TaskProgressEstimator } from '../../../src/http/page/task-progress-estimator.ts';

function load(change: Partial<NodeLoadMetrics> = {}): NodeLoadMetrics {
  const caching = { hitsPerSecond: 0, missesPerSecond: 0, evictionsPerSecond: 0, clients: 0 };
  return {
    ...caching,
    commandsPerSecond: 0,
    errorsPerSecond: 0,
    cores: 0,
    p99Ms: null,
    diskBytes: 0,
    memoryBytes: 0,
    ...change,
  };
}

const timesOf = (history: LoadHistory, sinceMs = 0): number[] => history.since(sinceMs).map(({ timeMs }) => timeMs);

test("a load sample sums the nodes' request rates, and takes the maximum latency, disk and memory use", () => {
  const history = new LoadHistory();
  const caching = { hitsPerSecond: 8, missesPerSecond: 2, evictionsPerSecond: 1, clients: 3 };
  history.add(5001, [
    load({ ...caching, commandsPerSecond: 10, errorsPerSecond: 1, diskBytes: 7, memoryBytes: 2 }),
    load({ ...caching, commandsPerSecond: 5, errorsPerSecond: 2, p99Ms: 3, diskBytes: 6, memoryBytes: 4 }),
  ]);
  assert.deepEqual(history.since(0), [
    {
      timeMs: 5000,
      hitsPerSecond: 16,
      missesPerSecond: 4,
      evictionsPerSecond: 2,
      clients: 6,
      commandsPerSecond: 15,
      errorsPerSecond: 3,
      p99Ms: 3,
      diskBytes: 7,
      memoryBytes: 4,
    },
  ]);
});

test('each five-second sample has the average command rate and the peak latency of its measurements', () => {
  const history = new LoadHistory();
  history.add(0, [load({ commandsPerSecond: 30 })]);
  history.add(1000, [load({ commandsPerSecond: 60, p99Ms: 9 })]);
  history.add(4999, [load({ commandsPerSecond: 0, p99Ms: 2 })]);
  history.add(5000, [load({ commandsPerSecond: 8 })]);
  assert.deepEqual(
    history.since(0).map((sample) => [sample.commandsPerSecond, sample.p99Ms]),
    [
      [30, 9],
      [8, null],
    ],
  );
});

test('samples older than one hour are dropped, also after a gap in sampling', () => {
  const history = new LoadHistory();
  for (let nowMs = 0; nowMs <= 1.1 * CHART_HISTORY_MS; nowMs += SAMPLE_INTERVAL_MS) history.add(nowMs, [load()]);
  assert.equal(timesOf(history).length, 720);
  assert.equal(timesOf(history)[0], 0.1 * CHART_HISTORY_MS + SAMPLE_INTERVAL_MS);
  history.add(3 * CHART_HISTORY_MS, [load()]);
  assert.deepEqual(timesOf(history), [3 * CHART_HISTORY_MS]);
});

test('after the clock is set back, samples stay in time order, and the newest is still delivered', () => {
  const history = new LoadHistory();
  for (const nowMs of [5000, 10_000, 15_000, 20_000]) history.add(nowMs, [load()]);
  assert.deepEqual(timesOf(history, 15_000), [15_000, 20_000]);
  history.add(11_000, [load()]);
  assert.deepEqual(timesOf(history), [5000, 10_000]);
  assert.deepEqual(timesOf(history, 20_000), [10_000]);
});

test('the command rate restarts at 0 after a counter reset or a node restart', () => {
  const meter = new NodeLoadMeter();
  const rateAt = (runId: string, monotonicMs: number, commands: number): number | undefined => {
    const report: MemberHealthReport = {
      runId,
      monotonicMs,
      commands,
      errors: 0,
      cpuMs: 0,
      p99Ms: 0,
      diskBytes: 0,
      residentBytes: 0,
      hits: 0,
      misses: 0,
      evictedKeys: 0,
      clients: 0,
      errorCodes: [],
    };
    return meter.measure(new Map([['n1', report]])).get('n1')?.commandsPerSecond;
  };
  assert.equal(rateAt('a', 1000, 500), 0);
  assert.equal(rateAt('a', 3000, 700), 100);
  assert.equal(rateAt('a', 3010, 750), 100, 'too soon for a new rate');
  assert.equal(rateAt('a', 4000, 5), 0);
  assert.equal(rateAt('b', 9000, 9000), 0);
  assert.equal(rateAt('b', 10_000, 9040), 40);
});

test("a backlog's completion time is estimated from how fast it has shrunk since its peak", () => {
  const tracker = new TaskProgressEstimator();
  const at = (nowMs: number, left: number, waitsFor: string | null = null): unknown[] =>
    tracker
      .track(nowMs, [{ title: 'Hints', unit: 'writes', left, waitsFor }])
      .flatMap(({ done, total, endMs }) => [done, total, endMs]);
  assert.deepEqual(at(0, 50), [0, 50, null]);
  assert.deepEqual(at(1000, 100), [0, 100, null]);
  assert.deepEqual(at(3000, 80), [20, 100, 11_000]);
  assert.deepEqual(at(4000, 80, 'n3'), [20, 100, null]);
  tracker.track(5000, []);
  assert.deepEqual(at(6000, 10), [0, 10, null]);
  const change = { title: 'Change 1', unit: 'replicas', left: 30, waitsFor: null, start: { total: 40, timeMs: 5000 } };
  assert.equal(tracker.track(7000, [change])[0]?.endMs, 13_000);
});
