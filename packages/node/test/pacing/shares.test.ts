/** Tests each rule by which background work gets its share of time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  INITIAL_PACING_STATE,
  MAX_EVENT_LOOP_LAG_MS,
  nextPacingState,
  BACKGROUND_WORK_SHARE_BOUNDS,
  backgroundWorkShareOf,
  BACKGROUND_WORK_KINDS,
} from '../../src/pacing/shares.ts';
import type { PacingState, ClientLatencyWindow } from '../../src/pacing/shares.ts';

const CALM: ClientLatencyWindow = { p99Ms: 5, lagMs: 1, hadBackgroundWork: false };

function after(outlook: PacingState, windows: number, window: Partial<ClientLatencyWindow>): PacingState {
  let last = outlook;
  for (let n = 0; n < windows; n += 1) last = nextPacingState(last, { ...CALM, ...window });
  return last;
}

const USUAL = after(INITIAL_PACING_STATE, 10, {});

test('high client latency or event-loop lag halves the background work rate, and normal latency restores it', () => {
  assert.equal(after(USUAL, 8, { p99Ms: 6, hadBackgroundWork: true }).allowance, 1);
  assert.equal(after(USUAL, 1, { lagMs: MAX_EVENT_LOOP_LAG_MS + 1 }).allowance, 0.5);
  const strained = after(USUAL, 4, { p99Ms: 8, hadBackgroundWork: true });
  assert.equal(strained.allowance, 1 / 16);
  assert.equal(after(strained, 8, {}).allowance, 1);
});

test('the baseline latency is barely raised by a single stall, or by latency caused by background work', () => {
  assert.ok((after(USUAL, 1, { p99Ms: 5000 }).usualMs ?? 0) < 6);
  assert.ok(after(USUAL, 120, { p99Ms: 15, hadBackgroundWork: true }).allowance < 0.01);
});

test('a lasting rise in client latency becomes the baseline, even during continuous background work', () => {
  assert.equal(after(USUAL, 40, { p99Ms: 15 }).allowance, 1);
  assert.equal(after(USUAL, 1000, { p99Ms: 15, hadBackgroundWork: true }).allowance, 1);
});

test('a baseline from a cold start falls quickly, even during background work', () => {
  const cold = after(INITIAL_PACING_STATE, 1, { p99Ms: 100 });
  assert.ok((after(cold, 30, { hadBackgroundWork: true }).usualMs ?? 0) < 11);
});

test('only the highest-priority active kind of work gets more than its minimum share', () => {
  for (const [at, kind] of BACKGROUND_WORK_KINDS.entries()) {
    const { ceiling, floor } = BACKGROUND_WORK_SHARE_BOUNDS[kind];
    const share = (allowance: number, others: readonly string[]): string =>
      backgroundWorkShareOf(kind, allowance, (other) => others.includes(other)).toFixed(3);
    assert.ok(floor > 0);
    assert.equal(share(0, []), floor.toFixed(3));
    assert.equal(share(1, BACKGROUND_WORK_KINDS.slice(at)), ceiling.toFixed(3));
    for (const before of BACKGROUND_WORK_KINDS.slice(0, at)) assert.equal(share(1, [before]), floor.toFixed(3));
  }
});

test('without client load, the daily repair is the only background work that is throttled', () => {
  const heldBack = BACKGROUND_WORK_KINDS.filter((kind) => backgroundWorkShareOf(kind, 'idle', () => true) < 1);
  assert.deepEqual(heldBack, ['daily-repair']);
});
