/** Tests that the histogram counts each duration in the correct bucket, and keeps the sum of all durations. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DURATION_BUCKETS, DurationHistogram } from '../src/duration-histogram.ts';

function bucketOf(durationUs: number): number {
  const durations = new DurationHistogram();
  durations.observe(durationUs);
  return durations.histogram.indexOf(1);
}

test('bucket i counts durations above 2^(i-1) µs and up to 2^i µs', () => {
  assert.deepEqual([0, 0.3, 1, 1.1, 2, 2.1, 4, 1000, 1024, 1025].map(bucketOf), [0, 0, 0, 1, 1, 2, 2, 10, 10, 11]);
});

test('a duration above the largest bound is counted in the last bucket', () => {
  assert.equal(bucketOf(2 ** 31), DURATION_BUCKETS - 1);
  assert.equal(bucketOf(2 ** 31 - 1), DURATION_BUCKETS - 1);
});

test('observing a duration with a count of n adds n observations', () => {
  const durations = new DurationHistogram();
  durations.observe(3, 16);
  durations.observe(3);
  assert.equal(durations.histogram[2], 17);
  assert.equal(durations.timeUs, 51);
});
