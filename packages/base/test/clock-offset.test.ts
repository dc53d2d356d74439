/** Tests the estimate of a remote clock's offset, and its uncertainty, from one request and reply. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clockSkewLowerBoundMs, estimateClockOffset } from '../src/clock-offset.ts';

test('the lower bound on clock skew is the measured offset minus half the round-trip time', () => {
  const ahead = (roundTripMs: number, remoteMs: number): number =>
    clockSkewLowerBoundMs(estimateClockOffset({ askedMs: 10_000, answeredMs: 10_000 + roundTripMs, remoteMs }));
  assert.equal(ahead(2, 15_001), 4999);
  assert.equal(ahead(2, 5001), -4999);
  assert.equal(ahead(4000, 15_000), 1000);
  // The remote clock may have been read at the start or the end of the round trip, so no offset is certain.
  assert.deepEqual([ahead(4000, 10_000), ahead(4000, 14_000)], [0, 0]);
});

test('the lower bound on the skew of two remote clocks is their offset difference minus both error bounds', () => {
  const [first, second] = [
    { aheadMs: 5000, withinMs: 10 },
    { aheadMs: -1000, withinMs: 20 },
  ];
  assert.equal(clockSkewLowerBoundMs(first, second), 5970);
  assert.equal(clockSkewLowerBoundMs(second, first), -5970);
  assert.equal(clockSkewLowerBoundMs(first, { aheadMs: 4990, withinMs: 5 }), 0);
});
