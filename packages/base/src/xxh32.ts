/**
 * XXH32, Y. Collet's 32-bit xxHash. It is used to checksum long byte ranges, because JavaScript has no access to the
 * CPU's CRC instruction. In V8, XXH32 takes two fifths of the time of CRC-32C.
 *
 * Each step of the algorithm is a bijection. As a result, the checksum detects every change that is confined to one
 * aligned 4-byte word, or to the state of one of the four accumulators. It misses other changes with probability 2^-32.
 * It is not cryptographic.
 */
const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;

/** Bytes consumed per iteration of the main loop: one 32-bit word for each of the four accumulators. */
const STRIPE_BYTES = 16;

export function xxh32(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  return xxh32OfDataView(new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength), start, end, seed);
}

/** Like `xxh32`, for callers that hash many ranges of one array. */
export function xxh32OfDataView(words: DataView, start: number, end: number, seed: number): number {
  const stripes = start + ((end - start) & -STRIPE_BYTES);
  let hash = (stripes > start ? hashStripes(words, start, stripes, seed) : seed + PRIME_5) + (end - start);
  let at = stripes;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul(rotate(hash + Math.imul(words.getInt32(at, true), PRIME_3), 17), PRIME_4);
  }
  for (; at < end; at += 1) hash = Math.imul(rotate(hash + Math.imul(words.getUint8(at), PRIME_5), 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** The main loop of XXH32. It consumes 16 bytes per iteration, one word for each of four independent accumulators. */
function hashStripes(words: DataView, start: number, end: number, seed: number): number {
  let a = (seed + PRIME_1 + PRIME_2) | 0;
  let b = (seed + PRIME_2) | 0;
  let c = seed | 0;
  let d = (seed - PRIME_1) | 0;
  for (let at = start; at < end; at += STRIPE_BYTES) {
    // Update all four accumulators with their input words before rotating any, so that the CPU can do the four updates
    // in parallel.
    a = (a + Math.imul(words.getInt32(at, true), PRIME_2)) | 0;
    b = (b + Math.imul(words.getInt32(at + 4, true), PRIME_2)) | 0;
    c = (c + Math.imul(words.getInt32(at + 8, true), PRIME_2)) | 0;
    d = (d + Math.imul(words.getInt32(at + 12, true), PRIME_2)) | 0;
    a = Math.imul(rotate(a, 13), PRIME_1);
    b = Math.imul(rotate(b, 13), PRIME_1);
    c = Math.imul(rotate(c, 13), PRIME_1);
    d = Math.imul(rotate(d, 13), PRIME_1);
  }
  return rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18);
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
