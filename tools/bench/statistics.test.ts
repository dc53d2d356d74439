/** Tests the benchmarks' statistics, where an error could go unnoticed for a long time. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { percentile, ratioMinMedianMax, minMedianMaxOf } from './statistics.ts';

describe('minimum, median and maximum', () => {
  test('are all equal for a single value', () => {
    assert.deepEqual(minMedianMaxOf([7]), { min: 7, median: 7, max: 7 });
  });

  test('the median of an odd number of values is the middle one, in any input order', () => {
    assert.deepEqual(minMedianMaxOf([30, 10, 20]), { min: 10, median: 20, max: 30 });
    assert.deepEqual(minMedianMaxOf([5, 1, 4, 2, 3]), { min: 1, median: 3, max: 5 });
  });

  test('the median of an even number of values is the mean of the middle two', () => {
    assert.deepEqual(minMedianMaxOf([1, 100, 2, 4]), { min: 1, median: 3, max: 100 });
  });

  test('values are sorted numerically, not as text', () => {
    assert.deepEqual(minMedianMaxOf([100, 9, 80]), { min: 9, median: 80, max: 100 });
  });

  test('a single outlier does not move the median', () => {
    assert.equal(minMedianMaxOf([100, 101, 99, 3, 100]).median, 100);
  });

  test('the input array is not reordered', () => {
    const rounds = [3, 1, 2];
    minMedianMaxOf(rounds);
    assert.deepEqual(rounds, [3, 1, 2]);
  });

  test('an empty list, NaN and Infinity are rejected', () => {
    assert.throws(() => minMedianMaxOf([]), RangeError);
    assert.throws(() => minMedianMaxOf([1, Number.NaN]), RangeError);
    assert.throws(() => minMedianMaxOf([1, Number.POSITIVE_INFINITY]), RangeError);
  });
});

describe('the ratio of two series of measurements', () => {
  test('is computed per round, so a slowdown that affects both series cancels out', () => {
    assert.deepEqual(ratioMinMedianMax([200, 20, 200], [100, 10, 100]), { min: 2, median: 2, max: 2 });
  });

  test('has as its median the median of the pairwise ratios, not the ratio of the two medians', () => {
    const { median } = ratioMinMedianMax([100, 10, 50], [50, 20, 10]);
    assert.equal(median, 2);
    assert.notEqual(median, minMedianMaxOf([100, 10, 50]).median / minMedianMaxOf([50, 20, 10]).median);
  });

  test('rejects series of different lengths, and a zero denominator', () => {
    assert.throws(() => ratioMinMedianMax([1, 2], [1]), RangeError);
    assert.throws(() => ratioMinMedianMax([1], [0]), RangeError);
  });
});

describe('percentile', () => {
  test('uses the nearest-rank method', () => {
    const hundred = Array.from({ length: 100 }, (_, index) => 100 - index);
    assert.equal(percentile(hundred, 0.5), 50);
    assert.equal(percentile(hundred, 0.99), 99);
    assert.equal(percentile(hundred, 1), 100);
    assert.equal(percentile(hundred, 0), 1);
  });

  test('returns one of the values of a short list, without interpolating', () => {
    assert.equal(percentile([4], 0.99), 4);
    assert.equal(percentile([1, 2], 0.5), 1);
  });
});
