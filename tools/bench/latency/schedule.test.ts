/** Tests how the latency benchmark derives latencies from due times. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSet, Schedule } from './schedule.ts';

function answerWaiting(schedule: Schedule, nowMs: number): void {
  while (schedule.hasWaiting) schedule.answer(schedule.take(), nowMs);
}

function longestMs(schedule: Schedule, nowMs: number): number {
  const { set, get } = schedule.latencies(nowMs);
  return Math.max(set.max, get.max);
}

test('a stall of the server counts against every request that became due during it', () => {
  const schedule = new Schedule(1000, 10, 0);
  for (let nowMs = 0; nowMs < 10_000; nowMs += 1) {
    schedule.tick(nowMs);
    if (nowMs < 5000 || nowMs >= 5200) answerWaiting(schedule, nowMs + 2);
  }
  const { requests, set, get, lateness } = schedule.latencies(10_000);
  assert.deepEqual([requests, schedule.isComplete, lateness.max], [10_000, true, 0]);
  assert.equal(longestMs(schedule, 10_000), 202);
  for (const { p50, p99, p999 } of [set, get]) {
    assert.equal(p50, 2);
    assert.ok(p99 > 80 && p99 < 120, `p99 is ${p99}`);
    assert.ok(p999 > 180, `p99.9 is ${p999}`);
  }
});

test("the timer's first millisecond of delay is not counted, and any further delay is latency and lateness", () => {
  for (const [tickMs, lateMs] of [
    [100.75, 0],
    [108, 7],
  ] as const) {
    const schedule = new Schedule(1, 1, 100);
    schedule.tick(tickMs);
    answerWaiting(schedule, tickMs + 3);
    assert.equal(schedule.latencies(200).lateness.max, lateMs);
    assert.equal(longestMs(schedule, 200), lateMs + 3);
  }
});

test('after an early end, no request becomes due, and an unanswered one counts until the measurement ends', () => {
  const schedule = new Schedule(100, 60, 0);
  schedule.tick(10);
  schedule.answer(schedule.take(), 11);
  schedule.endEarly();
  schedule.tick(500);
  const { requests, unanswered } = schedule.latencies(500);
  assert.deepEqual([requests, unanswered, schedule.isComplete], [2, 1, false]);
  assert.equal(longestMs(schedule, 500), 490);
});

test('half of the requests on each of 48 connections are SETs', () => {
  for (let connection = 0; connection < 48; connection += 1) {
    const sets = Array.from({ length: 1000 }, (_, n) => 48 * n + connection).filter(isSet).length;
    assert.ok(sets > 430 && sets < 570, `connection ${connection} has ${sets} SETs`);
  }
});
