/** Tests the skew of the Zipfian key distribution. The results of the mixed benchmark workloads depend on that skew. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { createPermutation } from '@torc/base/distributions/random';
import { zipfian } from '@torc/base/distributions/zipf';
import { mix32 } from '../../src/hash.ts';

const keys = 100_000;
const draws = 200_000;

function shares(seed: number): Uint32Array {
  const next = zipfian(keys, seed);
  const counts = new Uint32Array(keys);
  for (let draw = 0; draw < draws; draw += 1) {
    const number = next();
    counts[number] = (counts[number] ?? 0) + 1;
  }
  return counts;
}

describe('Zipfian distribution', () => {
  test('the theoretical share of the hottest of 100,000 keys is 7.8 %', () => {
    assert.ok(Math.abs(hottestShare(keys) - 0.078) < 0.0005, `${hottestShare(keys)}`);
  });

  for (const seed of [1, 2]) {
    test(`the hottest key is drawn within four standard deviations of its theoretical share (seed ${seed})`, () => {
      const counts = shares(seed);
      const hottest = counts.indexOf(counts.reduce((max, count) => Math.max(max, count), 0));
      assert.equal(hottest, createPermutation(keys)(0));
      const expected = hottestShare(keys);
      const deviation = Math.sqrt((expected * (1 - expected)) / draws);
      const share = (counts[hottest] ?? 0) / draws;
      assert.ok(Math.abs(share - expected) < 4 * deviation, `${share} instead of ${expected}`);
    });
  }

  test('the second key is drawn about half as often as the first, and the top 10 % get most draws', () => {
    const sorted = shares(3).toSorted((a, b) => b - a);
    const ratio = (sorted[0] ?? 0) / (sorted[1] ?? 1);
    assert.ok(ratio > 1.8 && ratio < 2.2, `${ratio}`);
    const tenth = sorted.subarray(0, keys / 10).reduce((sum, count) => sum + count, 0) / draws;
    assert.ok(tenth > 0.75 && tenth < 0.9, `${tenth}`);
  });

  test('hot keys are not concentrated among the lowest key numbers', () => {
    const counts = shares(4);
    const first = counts.subarray(0, keys / 10).reduce((sum, count) => sum + count, 0) / draws;
    assert.ok(first < 0.3, `${first}`);
  });
});

describe('permutations', () => {
  for (const count of [1, 2, 3, 1000, 65_536, 100_000]) {
    test(`the permutation of ${count} integers yields each exactly once`, () => {
      const scramble = createPermutation(count);
      const seen = new Set(Array.from({ length: count }, (_, number) => scramble(number)));
      assert.equal(seen.size, count);
      assert.ok([...seen].every((number) => number >= 0 && number < count));
    });
  }

  test('mix32 has no collisions on 50,000 consecutive integers', () => {
    const seen = new Set(Array.from({ length: 50_000 }, (_, number) => mix32(number)));
    assert.equal(seen.size, 50_000);
  });
});

function hottestShare(count: number): number {
  return 1 / Array.from({ length: count }, (_, rank) => (rank + 1) ** -0.99).reduce((sum, weight) => sum + weight);
}
