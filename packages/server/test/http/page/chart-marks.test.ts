/** The events that the charts mark. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHART_HISTORY_MS } from '@torc/dashboard/model';
import type { MissingDashboardReportReason } from '@torc/ring/peers/peer-dashboard-reports';
import { ChartMarks, MAX_CHART_MARKS } from '../../../src/http/page/chart-marks.ts';
import type { MembershipChangeStatus } from '../../../src/status.ts';

/** Each poll has either the run id of n2, which is a number here, or the reason why its report is missing. */
function marksAfter(...polls: readonly (number | MissingDashboardReportReason)[]): string[] {
  const marks = new ChartMarks();
  for (const [nowMs, poll] of polls.entries()) {
    marks.observe(nowMs, {
      reports: new Map(typeof poll === 'number' ? [['n2', { runId: String(poll) }]] : []),
      missing: new Map(typeof poll === 'number' ? [] : [['n2', poll]]),
      settings: [],
    });
  }
  return marks.list(polls.length, []).map(({ timeMs, text }) => `${timeMs}: ${text}`);
}

test('an outage is marked once, and its end says whether the node restarted', () => {
  assert.deepEqual(marksAfter(1, 'unreachable', 'unreachable', 'starting', 2), ['1: n2 went down', '4: n2 restarted']);
  assert.deepEqual(marksAfter(1, 'timed-out', 'unreachable', 1), ['2: n2 went down', '3: n2 is back']);
  assert.deepEqual(marksAfter('unsupported', 'unreachable', 1), ['1: n2 went down', '2: n2 is back']);
});

test('a restart between two polls is marked, but neither a first start nor a slow answer', () => {
  assert.deepEqual(marksAfter(1, 2), ['1: n2 restarted']);
  assert.deepEqual(marksAfter('unreachable', 'starting', 1, 'timed-out', 1), []);
});

test('changed settings and membership changes are marked in time order, for one hour', () => {
  const marks = new ChartMarks();
  const observe = (nowMs: number, ...settings: string[]): void =>
    marks.observe(nowMs, { reports: new Map(), missing: new Map(), settings });
  observe(10, 'a is 1', 'b is 1');
  observe(20, 'a is 1', 'b is 2');
  const change = { id: 1, kind: 'add', node: 'n4', replacement: null, weight: null, beganMs: 15, endedMs: 25 };
  const textsAt = (nowMs: number): string[] =>
    marks.list(nowMs, [change as MembershipChangeStatus]).map(({ text }) => text);
  assert.deepEqual(textsAt(30), ['Change 1 (add n4) began', 'b is 2', 'Change 1 (add n4) ended']);
  assert.deepEqual(textsAt(CHART_HISTORY_MS + 20), ['Change 1 (add n4) ended']);
});

test('only the newest marks are kept', () => {
  const marks = marksAfter(...Array.from({ length: 500 }, (_, runId) => runId));
  assert.deepEqual([marks.length, marks.at(-1)], [MAX_CHART_MARKS, '499: n2 restarted']);
});
