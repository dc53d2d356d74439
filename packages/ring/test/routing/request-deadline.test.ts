/** Tests the rule for a request's deadline: what each cause grants, and that the causes with a limit keep it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type RoutedRequest, RoutedRequestWithCallback } from '../../src/request.ts';
import { type RenewalCause, renewDeadline, timeToStartMs } from '../../src/routing/request-deadline.ts';
import { delayOf } from '../../src/routing/request-delay.ts';

/** A write with a timeout of 2 s. */
function write(deadlineMs = 2000): RoutedRequest {
  const head = { rangeId: 7, body: new Uint8Array(1), writes: true, level: 'quorum' } as const;
  return Object.assign(new RoutedRequestWithCallback(head, deadlineMs, () => {}), { timeoutMs: 2000 });
}

/** The deadline and the idle time after each cause at 1,500 ms, for a request that has been idle for 900 ms. */
const EXPECTED: Readonly<Record<RenewalCause, readonly [number, number]>> = {
  'older-work': [3500, 0],
  'older-hint': [3500, 0],
  'hint-in-transit': [3000, 500],
  running: [4500, 0],
  late: [3500, 0],
  deferred: [3500, 0],
  'sent-with-predecessor': [2700, 900],
  'predecessor-answered': [3500, 0],
  'predecessor-ended': [3500, 900],
  'stall-warning': [6500, 900],
};
const CAUSES = Object.keys(EXPECTED) as RenewalCause[];

test('each cause grants its time, and shortens the idle time', () => {
  for (const cause of CAUSES) {
    const request = Object.assign(write(), { previous: write(2700) });
    delayOf(request).idleMs = 900;
    renewDeadline(request, cause, 1500);
    assert.deepEqual([request.deadlineMs, request.delay?.idleMs], EXPECTED[cause], cause);
  }
});

test('no cause moves a deadline backwards, or adds to the idle time', () => {
  for (const cause of CAUSES) {
    const request = write(60_000);
    renewDeadline(request, cause, 1500);
    assert.deepEqual([request.deadlineMs, request.delay?.idleMs ?? 0], [60_000, 0], cause);
  }
});

test('the causes of an undisturbed pipeline allocate no delay', () => {
  const request = Object.assign(write(), { previous: write() });
  renewDeadline(request, 'sent-with-predecessor', 0);
  renewDeadline(request, 'predecessor-answered', 1);
  assert.equal(request.delay, undefined);
});

/** Counts how many of ten occurrences renew the deadline. `between` runs after each. */
function countRenewals(request: RoutedRequest, cause: RenewalCause, between = (): void => {}): number {
  let count = 0;
  for (let nowMs = 100_000; nowMs <= 1_000_000; nowMs += 100_000) {
    renewDeadline(request, cause, nowMs);
    if (request.deadlineMs > nowMs) count += 1;
    between();
  }
  return count;
}

test('a stall warning counts once, and a late attempt three times', () => {
  assert.deepEqual([countRenewals(write(), 'stall-warning'), countRenewals(write(), 'late')], [1, 3]);
});

test('reports count for three successive leaders, unless the command crosses slots', () => {
  const withFailovers = (request: RoutedRequest): number =>
    countRenewals(request, 'running', () => void (delayOf(request).hasLeaderReported = false));
  assert.equal(countRenewals(write(), 'running'), 10);
  assert.equal(withFailovers(write()), 3);
  assert.equal(withFailovers(Object.assign(write(), { role: 'cross-slot' })), 10);
});

test('only a delivered hint renews the deadline for hints in other slots', () => {
  for (const cause of CAUSES) {
    const request = write();
    delayOf(request).hintDeadlineMs = 2000;
    renewDeadline(request, cause, 1500);
    assert.equal(request.delay?.hintDeadlineMs, cause === 'older-hint' ? 3500 : 2000, cause);
  }
});

test('an attempt must start before the deadline', () => {
  assert.deepEqual(
    [0, 1500.5, 2500].map((sentMs) => timeToStartMs(write(), sentMs)),
    [2000, 499, 0],
  );
});

test('a late write gets twice the time to start, and can still become a hint before its deadline', () => {
  const request = Object.assign(write(), { mayRunLeaderless: true });
  let nowMs = 0;
  for (const seconds of [1, 2, 4, 8]) {
    assert.equal(Math.round(timeToStartMs(request, nowMs) / 1000), seconds);
    nowMs += timeToStartMs(request, nowMs);
    assert.ok(nowMs + 900 < request.deadlineMs);
    renewDeadline(request, 'late', nowMs);
  }
});
