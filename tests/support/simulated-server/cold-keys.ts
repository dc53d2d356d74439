/**
 * Values for tests of keys that are on disk. They are hard to compress, and too large for two to share a 256-byte
 * block.
 */
import { SimRandom } from '@torc/sim/random';

/** A file offset that falls within the data blocks of any table with a few dozen of these values. */
export const DATA_BLOCK_OFFSET = 2000;

export function coldValueOf(n: number): string {
  const random = new SimRandom(`value ${n}`);
  const letters = Array.from({ length: 300 }, () => String.fromCharCode(97 + random.below(26)));
  return `${n}-${letters.join('')}`;
}
