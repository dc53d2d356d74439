/** The table of errors: counts from counters, its limits, and the headline that names recent errors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHART_HISTORY_MS, type ClusterStatusHeadline } from '@torc/dashboard/model';
import { ErrorHistory, MAX_ERROR_CODES } from '../../../src/http/page/error-history.ts';
import { withRecentErrors } from '../../../src/http/page/headline.ts';

/** Adds one report of the node n1. */
function report(history: ErrorHistory, nowMs: number, counts: Record<string, number>, runId = 'a'): void {
  const errorCodes = Object.entries(counts).map(([code, count]) => ({ code, count, command: 'GET' }));
  history.add(nowMs, new Map([['n1', { runId, errorCodes }]]), new Map());
}

const countsOf = (history: ErrorHistory): string[] => history.summaries.map(({ code, count }) => `${code} ${count}`);

test('errors are counted from the first report on, and listed with the most recent first', () => {
  const history = new ErrorHistory();
  report(history, 0, { ERR: 50 });
  report(history, 1000, { ERR: 57 });
  report(history, 2000, { ERR: 57, CROSSSLOT: 2 });
  assert.deepEqual(history.summaries, [
    { code: 'CROSSSLOT', count: 2, lastMs: 2000, node: 'n1', command: 'GET' },
    { code: 'ERR', count: 7, lastMs: 1000, node: 'n1', command: 'GET' },
  ]);
});

test('a missed poll, a restart and a reset of the counters lose no errors', () => {
  const history = new ErrorHistory();
  report(history, 0, { ERR: 10 });
  history.add(1000, new Map(), new Map([['n1', 'timed-out']]));
  report(history, 2000, { ERR: 11 });
  report(history, 3000, { ERR: 20 }, 'b');
  report(history, 4000, { ERR: 3 }, 'b');
  assert.deepEqual(countsOf(history), ['ERR 24']);
});

test('codes beyond the limit share one row, and rows expire after an hour', () => {
  const history = new ErrorHistory();
  const many = Object.fromEntries(Array.from({ length: MAX_ERROR_CODES + 30 }, (_, at) => [`E${at}`, 1]));
  report(history, 0, {});
  report(history, 1000, many);
  assert.deepEqual([history.summaries.length, countsOf(history)[0]], [MAX_ERROR_CODES + 1, 'null 30']);
  report(history, CHART_HISTORY_MS - 1, { ...many, E0: 3 });
  report(history, CHART_HISTORY_MS, { ...many, E0: 3, NEW: 1 });
  assert.deepEqual(countsOf(history), ['NEW 1', 'E0 2']);
});

test('"All is well" names the errors of the last minute, except those that clients handle', () => {
  const well: ClusterStatusHeadline = { tone: 'ok', sentence: 'All is well.', advice: 'Nothing to do.', more: [] };
  const errors = [
    { code: 'NOSCRIPT', lastMs: 100_000 },
    { code: 'CROSSSLOT', lastMs: 50_000 },
  ];
  assert.match(withRecentErrors(well, errors, 100_000).advice, /clients got CROSSSLOT errors in the last minute/);
  assert.equal(withRecentErrors(well, errors, 110_000), well);
  assert.equal(withRecentErrors({ ...well, tone: 'warning' }, errors, 100_000).advice, well.advice);
});
