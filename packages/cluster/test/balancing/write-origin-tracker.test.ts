/**
 * Tests that leadership moves to another data centre only if nearly all writes come from there for a sustained period.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteOriginTracker } from '../../src/balancing/write-origin-tracker.ts';

/** Each phase has a duration in seconds, and the writes per second from the local and from another data centre. */
function dcAfter(...phases: readonly (readonly [seconds: number, own: number, other: number])[]): string | undefined {
  const writing = new WriteOriginTracker('own');
  for (const [seconds, own, other] of phases) {
    for (let second = 0; second < seconds; second += 1) {
      writing.countWrites('own', own);
      writing.countWrites('other', other);
      writing.review();
    }
  }
  return writing.dc;
}

test('leaders move to a data centre that sends nearly all writes for five seconds', () => {
  assert.equal(dcAfter([5, 2, 50]), 'other');
  assert.equal(dcAfter([4, 0, 50], [1, 30, 50], [4, 0, 50]), undefined, 'bursts');
  assert.equal(dcAfter([60, 0, 19]), undefined, 'few writes');
  assert.equal(dcAfter([60, 200, 800]), undefined, 'both write');
  assert.equal(dcAfter([5, 0, 50], [1, 0, 0]), undefined, 'it has stopped');
});

test('leaders stay in the only writing data centre until it is idle for a minute or another one writes', () => {
  assert.equal(dcAfter([1, 4, 1], [59, 0, 0]), 'own');
  assert.equal(dcAfter([1, 4, 1], [60, 0, 0]), undefined);
  assert.equal(dcAfter([9, 50, 0], [1, 50, 30]), undefined);
});
