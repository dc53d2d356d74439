/**
 * The Zipfian distribution of YCSB (Gray et al., "Quickly generating billion-record synthetic databases"): the k-th
 * most popular key is drawn with probability proportional to 1 / k^theta. Ranks are scrambled, so popularity is
 * unrelated to insertion order.
 */
import { seededRandom, createPermutation } from './random.ts';

export const ZIPF_THETA = 0.99;

/** Returns a generator of integers below `count`. The hottest key is the same for every seed. */
export function zipfian(count: number, seed: number): () => number {
  const random = seededRandom(seed);
  const scramble = createPermutation(count);
  const zetaN = zeta(count);
  const alpha = 1 / (1 - ZIPF_THETA);
  const second = 1 + 0.5 ** ZIPF_THETA;
  const eta = (1 - (2 / count) ** (1 - ZIPF_THETA)) / (1 - zeta(2) / zetaN);
  const rank = (): number => {
    const u = random();
    const uz = u * zetaN;
    if (uz < 1) return 0;
    if (uz < second) return 1;
    return Math.min(count - 1, Math.floor(count * (eta * u - eta + 1) ** alpha));
  };
  return () => scramble(rank());
}

function zeta(count: number): number {
  let sum = 0;
  for (let k = 1; k <= count; k += 1) sum += 1 / k ** ZIPF_THETA;
  return sum;
}
