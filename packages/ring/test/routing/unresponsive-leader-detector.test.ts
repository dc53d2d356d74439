/** Tests that a leader counts as unresponsive only for time in which this node was running. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UnresponsiveLeaderDetector } from '../../src/routing/unresponsive-leader-detector.ts';

/** Advances time, with a tick every 10 ms. */
function pass(timeout: UnresponsiveLeaderDetector, fromMs: number, ms: number): number {
  for (let at = fromMs; at <= fromMs + ms; at += 10) timeout.tick(at);
  return fromMs + ms;
}

test('a leader times out after 250 ms without a message, and any message resets the timeout', () => {
  const timeout = new UnresponsiveLeaderDetector();
  const nowMs = pass(timeout, 0, 1000);
  pass(timeout, nowMs, 240);
  assert.equal(timeout.isSilent(2, 240), false);
  pass(timeout, nowMs + 240, 20);
  assert.equal(timeout.isSilent(2, 260), true);
  timeout.onMessage(2);
  assert.equal(timeout.isSilent(2, 260), false, 'it spoke');
});

test('a stall of the local node does not count towards the leader timeout', () => {
  const timeout = new UnresponsiveLeaderDetector();
  pass(timeout, 0, 100);
  assert.equal(timeout.isSilent(2, timeout.tick(5000)), false);
});

test('slow replies raise the leader timeout up to 2 s, and it then decays back to 250 ms', () => {
  const timeout = new UnresponsiveLeaderDetector();
  let nowMs = pass(timeout, 0, 400);
  timeout.answered(400);
  assert.equal(timeout.limitMs, 800);
  nowMs = pass(timeout, nowMs, 10_000);
  assert.ok(Math.abs(timeout.limitMs - 400) < 5, `${timeout.limitMs}`);
  pass(timeout, nowMs, 60_000);
  assert.equal(timeout.limitMs, 250);
  timeout.answered(70_000);
  assert.equal(timeout.limitMs, 2000, 'and it has an end');
});
