/** Damages a file at random, and checks that the reader either reads it or rejects it, within its limit of memory. */
import assert from 'node:assert/strict';
import { CodecError } from '@torc/base/errors';
import { eventsOf } from './read-events.ts';

const MAX_STRING_BYTES = 16 * 1024;

/** The starts of long lengths, compressed strings and long items, followed by large numbers. */
const SPLICES = [
  '807fffffff',
  '81ffffffffffffffff',
  '8000100000',
  'c301807fffffff00',
  'c3017fff00',
  'f0ffffff7f',
  'ffff',
];

/** Returns the number of damaged files that were rejected. */
export function fuzz(original: Uint8Array, firstSeed: number, count: number): number {
  let rejected = 0;
  for (let seed = firstSeed; seed < firstSeed + count; seed += 1) {
    let state = Math.imul(seed, 0x9e3779b1) >>> 1 || 1;
    const below = (limit: number): number => (state = (state * 48_271) % 0x7fffffff) % limit;
    const file = Buffer.from(original);
    for (let edits = 1 + below(3); edits > 0; edits -= 1) {
      const at = 9 + below(file.length - 9);
      if (below(3) === 0) file.write(SPLICES[below(SPLICES.length)] as string, at, 'hex');
      else file[at] = below(2) === 0 ? below(256) : (file[at] as number) ^ (1 << below(8));
    }
    // Without a checksum, only the parser can notice the damage.
    file.fill(0, file.length - 8);
    const chunkBytes = 1 + below(400);
    const largest = largestAllocation(() => {
      try {
        eventsOf(file, chunkBytes, { maxStringBytes: MAX_STRING_BYTES });
      } catch (error) {
        assert.ok(error instanceof CodecError, `seed ${seed}: ${(error as Error).stack}`);
        rejected += 1;
      }
    });
    // A buffer holds one string with its lengths, and the rest of the latest chunk.
    assert.ok(largest <= MAX_STRING_BYTES + 19 + chunkBytes, `seed ${seed}: allocated ${largest} bytes`);
  }
  return rejected;
}

let largestBytes = 0;

const OBSERVED = new Proxy(Uint8Array, {
  construct(target, args: [number]) {
    if (typeof args[0] === 'number') largestBytes = Math.max(largestBytes, args[0]);
    return new target(...args);
  },
});

export function largestAllocation(work: () => void): number {
  const original = Uint8Array;
  largestBytes = 0;
  globalThis.Uint8Array = OBSERVED;
  try {
    work();
  } finally {
    globalThis.Uint8Array = original;
  }
  return largestBytes;
}
