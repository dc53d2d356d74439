/** Tests the medians and ratios of the latency benchmark. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Round, type Scenario, summarize } from './summary.ts';

function roundOf(scenario: Scenario, label: string, p99: number, errors: number = 0): Round {
  const set = { p50: 1, p99, p999: 100, max: 200 };
  const rest = { requests: 1000, errors, firstError: undefined, unanswered: errors, perRequest: { mainCpuUs: p99 } };
  return { scenario, label, set, get: { ...set, p99: 1 }, lateness: set, ...rest };
}

const { rows, overPeers, overSettled } = summarize(
  [
    { label: 'torc', peers: ['redis', 'not-installed'] },
    { label: 'redis', peers: [] },
  ],
  [
    ...[10, 40, 12].map((p99) => roundOf('settled', 'torc', p99)),
    ...[5, 20, 2].map((p99) => roundOf('settled', 'redis', p99)),
    ...[24, 36, 120].map((p99) => roundOf('restart', 'torc', p99, 1)),
  ],
);

test('a row has the median of the rounds, and the sum of their failed and unanswered requests', () => {
  assert.deepEqual(
    rows.map(({ label, scenario, set, perRequest, errors }) => [label, scenario, set.p99, perRequest, errors]),
    [
      ['torc', 'settled', 12, { mainCpuUs: 12 }, 0],
      ['redis', 'settled', 5, { mainCpuUs: 5 }, 0],
      ['torc', 'restart', 36, { mainCpuUs: 36 }, 6],
    ],
  );
});

test('a contender is compared round by round with each peer that was measured', () => {
  assert.deepEqual(
    overPeers.map(({ name, set, get }) => [name, set.p99, get.p99.median]),
    [['torc / redis', { min: 2, median: 2, max: 6 }, 1]],
  );
});

test("another scenario is compared with the median of the contender's settled rounds", () => {
  assert.deepEqual(
    overSettled.map(({ name, set }) => [name, set.p99]),
    [['torc, restart / settled', { min: 2, median: 3, max: 10 }]],
  );
});
