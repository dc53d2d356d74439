/** Tests that a leader counts as unresponsive only for time in which this node was running. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Silence } from '../../src/routing/silence.ts';

/** Advances time, with a tick every 10 ms. */
function pass(silence: Silence, fromMs: number, ms: number): number {
  for (let at = fromMs; at <= fromMs + ms; at += 10) silence.tick(at);
  return fromMs + ms;
}

test('a leader times out after 250 ms without a message, and any message resets the timeout', () => {
  const silence = new Silence();
  const nowMs = pass(silence, 0, 1000);
  const sinceMs = silence.awakeMs;
  pass(silence, nowMs, 240);
  assert.equal(silence.isSilent(2, sinceMs), false);
  pass(silence, nowMs + 240, 20);
  assert.equal(silence.isSilent(2, sinceMs), true);
  silence.heard(2);
  assert.equal(silence.isSilent(2, sinceMs), false, 'it spoke');
});

test('a stall of the local node does not count towards the leader timeout', () => {
  const silence = new Silence();
  pass(silence, 0, 100);
  const sinceMs = silence.awakeMs;
  silence.tick(5000);
  assert.equal(silence.isSilent(2, sinceMs), false);
});

test('slow replies raise the leader timeout up to 2 s, and it then decays back to 250 ms', () => {
  const silence = new Silence();
  let nowMs = pass(silence, 0, 400);
  silence.answered(0);
  assert.equal(silence.limitMs, 800);
  nowMs = pass(silence, nowMs, 10_000);
  assert.ok(Math.abs(silence.limitMs - 400) < 5, `${silence.limitMs}`);
  pass(silence, nowMs, 60_000);
  assert.equal(silence.limitMs, 250);
  silence.answered(0);
  assert.equal(silence.limitMs, 2000, 'and it has an end');
});
