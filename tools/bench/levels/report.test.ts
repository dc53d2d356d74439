/** Tests the arithmetic of the levels benchmark. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadResult } from '../load/closed-loop.ts';
import { type Cell, levelsTable, measurementOf } from './report.ts';

function resultOf(operations: number, p50Ms: number): LoadResult {
  return { operations, errors: 0, opsPerSec: operations, p50Ms, p99Ms: 2 * p50Ms, clientMicros: 1 };
}

function cellOf(build: string, level: string, p50sMs: readonly number[]): Cell {
  const times = { loadMs: 1000, deliveryMs: 0, cpuMs: 10 };
  const rounds = p50sMs.map((p50Ms) => measurementOf([resultOf(100, p50Ms)], times));
  return { build, command: 'SET', level, load: 'single', rounds };
}

test("a client that visits every node has a follower's latency, although the leader answers most of its requests", () => {
  const results = [resultOf(9000, 0.1), resultOf(25, 40), resultOf(24, 41)];
  assert.equal(measurementOf(results, { loadMs: 3000, deliveryMs: 0, cpuMs: 1 }).p50Ms, 40);
});

test('the rate counts the time that the delivery of hints takes', () => {
  assert.equal(measurementOf([resultOf(3000, 1)], { loadMs: 1000, deliveryMs: 2000, cpuMs: 1 }).opsPerSec, 1000);
});

test('a level is compared with quorum of the same build in the same round', () => {
  const table = levelsTable([
    cellOf('baseline', 'quorum', [9, 9, 9]),
    cellOf('torc', 'one', [1, 3, 8]),
    cellOf('torc', 'quorum', [2, 4, 20]),
  ]);
  assert.match(table, /^ {2}torc .* SET at one .* 0\.50 \(0\.40 - 0\.75\) /m);
});
