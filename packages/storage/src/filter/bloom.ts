/**
 * A Bloom filter over 32-bit key hashes. It is specified in `docs/internals/formats/table.md`. Its layout is:
 *
 *     bits | u32 number of bits | u32 probes
 *
 * The filter uses double hashing: the key hash selects the first bit, and a second hash derived from it gives the step
 * to the next bit. The step is multiplied by a constant after each probe, because evenly spaced probes are too
 * correlated in small filters. A hash is mapped to a bit by scaling, so the number of bits need not be a power of two.
 *
 * A malformed filter matches every key, so that it causes no false negatives. To detect a malformed filter, call
 * `isValidFilter` first.
 */
import { readU32, writeU32 } from '@torc/base/bytes';

export const FILTER_TRAILER_BYTES = 8;
export const MAX_PROBES = 30;
/**
 * Minimum size of a Bloom filter in bits. A smaller filter would have a higher false positive rate than configured, and
 * would save almost no space.
 */
const MIN_BITS = 64;
const TWO_32 = 4294967296;
const STIR = 0x9e3779b1;

export function probeCountFor(bitsPerKey: number): number {
  return Math.min(MAX_PROBES, Math.max(1, Math.round(bitsPerKey * Math.LN2)));
}

/** Builds a filter over the first `count` hashes. `bitsPerKey` must be positive and may be fractional. */
export function buildFilter(hashes: Uint32Array, count: number, bitsPerKey: number): Uint8Array {
  const bits = Math.max(MIN_BITS, Math.ceil(count * bitsPerKey));
  const probes = probeCountFor(bitsPerKey);
  const bitBytes = Math.ceil(bits / 8);
  const filter = new Uint8Array(bitBytes + FILTER_TRAILER_BYTES);
  for (let i = 0; i < count; i += 1) addHash(filter, bits, probes, hashes[i] as number);
  writeU32(filter, bitBytes, bits);
  writeU32(filter, bitBytes + 4, probes);
  return filter;
}

/**
 * Sets the filter bits for one key hash. This is a separate function because, when it was a nested loop in the caller,
 * V8 deoptimized and recompiled it for every filter.
 */
function addHash(filter: Uint8Array, bits: number, probes: number, hash: number): void {
  let point = hash | 0;
  let step = secondHash(hash);
  for (let probe = 0; probe < probes; probe += 1) {
    const bit = ((point >>> 0) * (bits / TWO_32)) >>> 0;
    filter[bit >>> 3] = (filter[bit >>> 3] as number) | (1 << (bit & 7));
    point = (point + step) | 0;
    step = Math.imul(step, STIR);
  }
}

/** Whether `[start, end)` is a well-formed filter, with a trailer that matches its size. */
export function isValidFilter(filter: Uint8Array, start: number, end: number): boolean {
  const bitBytes = end - start - FILTER_TRAILER_BYTES;
  if (bitBytes < 1) return false;
  const bits = readU32(filter, end - 8);
  const probes = readU32(filter, end - 4);
  return Math.ceil(bits / 8) === bitBytes && probes >= 1 && probes <= MAX_PROBES;
}

/** Returns `false` only if no key with this hash was added to the filter. */
export function filterMayContain(filter: Uint8Array, start: number, end: number, hash: number): boolean {
  if (!isValidFilter(filter, start, end)) return true;
  const bits = readU32(filter, end - 8);
  let point = hash | 0;
  let step = secondHash(hash);
  for (let probe = readU32(filter, end - 4); probe > 0; probe -= 1) {
    const bit = ((point >>> 0) * (bits / TWO_32)) >>> 0;
    if (((filter[start + (bit >>> 3)] as number) & (1 << (bit & 7))) === 0) return false;
    point = (point + step) | 0;
    step = Math.imul(step, STIR);
  }
  return true;
}

/**
 * Derives the second hash for double hashing, using the MurmurHash3 finalizer. It is the initial step between probed
 * bits. The step is multiplied by a constant after each probe, and is made odd here so that it never becomes zero.
 */
function secondHash(hash: number): number {
  let h = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) | 1;
}
