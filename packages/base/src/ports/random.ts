/**
 * The random number port. Each consumer forks its own stream by label, so that its draws never affect another consumer.
 * The same seed and label give the same stream, however many draws the parent has made.
 *
 * Not suitable for secrets. The real implementation is seeded by the operating system, the simulated one by the
 * simulation's seed.
 */
import { assert } from '../assert.ts';

export interface Random {
  /** An integer in [0, 2^32). */
  uint32(): number;
  /** An integer in [0, limit); `limit` from 1 to 2^32. */
  below(limit: number): number;
  /** A number in [0, 1). */
  fraction(): number;
  /** An independent stream named by `label`. */
  fork(label: string): Random;
}

const TWO_POW_32 = 4294967296;

/**
 * Base class for random number generators. A subclass implements `uint32`, and the methods `below` and `fraction` are
 * built on it.
 */
export abstract class AbstractRandomGenerator {
  abstract uint32(): number;

  below(limit: number): number {
    assert(Number.isInteger(limit) && limit >= 1 && limit <= TWO_POW_32, 'random.below: limit must be from 1 to 2^32');
    // Reject draws above the largest multiple of `limit`, to avoid modulo bias.
    const ceiling = TWO_POW_32 - (TWO_POW_32 % limit);
    for (;;) {
      const drawn = this.uint32();
      if (drawn < ceiling) return drawn % limit;
    }
  }

  fraction(): number {
    return ((this.uint32() >>> 5) * 67108864 + (this.uint32() >>> 6)) / 9007199254740992;
  }
}
