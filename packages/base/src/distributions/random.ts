/** Seeded, reproducible random numbers and permutations, for generating workloads and their data. */
import { mix32 } from '../hash.ts';

/** Returns a generator of numbers in [0, 1), in steps of 2^-32 (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = mix32(seed);
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let word = Math.imul(state ^ (state >>> 15), state | 1);
    word ^= word + Math.imul(word ^ (word >>> 7), word | 61);
    return ((word ^ (word >>> 14)) >>> 0) / 2 ** 32;
  };
}

/**
 * Returns a permutation of the integers below `count`. It uses cycle walking: a bijection on the next power of two is
 * applied repeatedly until the result is below `count`.
 */
export function createPermutation(count: number): (number: number) => number {
  const bits = Math.max(2, Math.ceil(Math.log2(count)));
  const mask = 2 ** bits - 1;
  const half = bits >>> 1;
  const once = (number: number): number => {
    let word = (Math.imul(number, 0x2c1b3c6d) + 0x297a2d39) & mask;
    word = Math.imul(word ^ (word >>> half), 0x5bd1e995) & mask;
    return (word ^ (word >>> half)) >>> 0;
  };
  return (number) => {
    let scrambled = once(number);
    while (scrambled >= count) scrambled = once(scrambled);
    return scrambled;
  };
}
