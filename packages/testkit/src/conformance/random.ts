/** The conformance suite of the `Random` port: ranges, approximate uniformity, and the independence of forks. */
import { InvariantError } from '@torc/base/assert';
import type { Random } from '@torc/base/ports/random';
import {
  type ConformanceCase,
  type Closable,
  expect,
  expectEqual,
  expectListsEqual,
  expectThrows,
  defineCase,
} from './suite.ts';

export interface RandomFixture extends Closable {
  readonly random: Random;
}

const randomCase = defineCase<RandomFixture>;

export const RANDOM_CASES: readonly ConformanceCase<RandomFixture>[] = [
  randomCase('uint32 returns 32-bit integers in which every bit varies', async ({ random }) => {
    let ever = 0;
    let always = -1;
    for (let i = 0; i < 2000; i++) {
      const word = random.uint32();
      expect(Number.isInteger(word) && word >= 0 && word < 2 ** 32, `${word} is no uint32`);
      ever |= word;
      always &= word;
    }
    expectEqual(ever >>> 0, 0xffffffff, 'bits ever set');
    expectEqual(always >>> 0, 0, 'bits always set');
  }),
  randomCase('5,000 draws of uint32 have almost no duplicates', async ({ random }) => {
    const seen = new Set(draws(random, 5000));
    // 5,000 draws out of 2^32 are expected to have about 0.003 collisions.
    expect(seen.size >= 4995, `only ${seen.size} different values in 5000 draws`);
  }),
  randomCase('`below` returns an integer under the limit, for limits from 1 to 2^32', async ({ random }) => {
    for (const limit of [1, 2, 3, 1000, 2 ** 31 + 1, 2 ** 32 - 1, 2 ** 32]) {
      for (let i = 0; i < 50; i++) {
        const drawn = random.below(limit);
        expect(Number.isInteger(drawn) && drawn >= 0 && drawn < limit, `${drawn} below ${limit}`);
      }
    }
    expectEqual(random.below(1), 0, 'below 1');
  }),
  randomCase('`below` is uniformly distributed', async ({ random }) => {
    const counts = new Array<number>(6).fill(0);
    for (let i = 0; i < 12000; i++) bump(counts, random.below(6));
    // Each count has a mean of 2,000 and a standard deviation of 41. Allow seven deviations either way.
    for (const count of counts) expect(count > 1700 && count < 2300, `uneven: ${counts.join(' ')}`);
  }),
  randomCase('`below` has no modulo bias towards small numbers', async ({ random }) => {
    // This limit exposes modulo bias. If `below` took a 32-bit random number modulo the limit, results in the lowest
    // third of the range would be twice as frequent as those in each of the other thirds.
    const limit = 3 * 2 ** 30;
    const thirds = [0, 0, 0];
    for (let i = 0; i < 6000; i++) bump(thirds, Math.floor(random.below(limit) / 2 ** 30));
    for (const count of thirds) expect(count > 1740 && count < 2260, `uneven: ${thirds.join(' ')}`);
  }),
  randomCase('`below` throws InvariantError for an invalid limit', async ({ random }) => {
    for (const limit of [0, -1, 1.5, 2 ** 32 + 1, Number.NaN]) {
      expectThrows(InvariantError, () => random.below(limit), `limit ${limit}`);
    }
  }),
  randomCase('`fraction` is in [0, 1), with a mean near 0.5', async ({ random }) => {
    let sum = 0;
    for (let i = 0; i < 4000; i++) {
      const drawn = random.fraction();
      expect(drawn >= 0 && drawn < 1, `${drawn} is no fraction`);
      sum += drawn;
    }
    expect(Math.abs(sum / 4000 - 0.5) < 0.035, `mean ${sum / 4000}`);
  }),
  randomCase('a fork yields the same numbers however many the parent has drawn', async ({ random }) => {
    const early = draws(random.fork('x'), 20);
    draws(random, 100);
    expectListsEqual(draws(random.fork('x'), 20), early, 'the later fork');
  }),
  randomCase('nested forks with the same labels yield the same numbers', async ({ random }) => {
    const parent = random.fork('x');
    const early = draws(parent.fork('y'), 20);
    draws(parent, 7);
    expectListsEqual(draws(random.fork('x').fork('y'), 20), early, 'the same path of labels');
  }),
  randomCase('forking does not change the numbers that the parent yields', async ({ random }) => {
    const plain = draws(random.fork('p'), 20);
    const parent = random.fork('p');
    draws(parent.fork('child'), 5);
    expectListsEqual(draws(parent, 20), plain, 'draws of a parent that forked');
  }),
  randomCase('forks with different labels yield different numbers', async ({ random }) => {
    const labels = ['', 'a', 'b', 'ab', 'ba', 'a b', '\0', 'label 1', 'label 2', 'ä', '鍵'];
    const seen = new Set<number>();
    for (const label of labels) for (const word of draws(random.fork(label), 50)) seen.add(word);
    for (const word of draws(random.fork('a').fork('b'), 50)) seen.add(word);
    for (const word of draws(random, 50)) seen.add(word);
    expect(seen.size >= (labels.length + 2) * 50 - 3, `streams share values: ${seen.size}`);
  }),
];

function draws(random: Random, count: number): number[] {
  const drawn: number[] = [];
  for (let i = 0; i < count; i++) drawn.push(random.uint32());
  return drawn;
}

function bump(counts: number[], index: number): void {
  counts[index] = (counts[index] ?? 0) + 1;
}
