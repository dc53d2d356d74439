/**
 * Torc's two non-cryptographic hash functions.
 *
 * - `hash32` is MurmurHash3 x86_32 (A. Appleby, public domain). With seed 0 it is part of the formats (ring positions,
 *   record digests), so it must never change. Test vectors are in `docs/internals/formats/position.md`.
 * - `halfSipHash13` (Aumasson and Bernstein; 32-bit SipHash with 1 and 3 rounds) is for in-memory hash tables. Its key
 *   is chosen at random on startup, so that clients cannot construct colliding keys.
 */
export function hash32(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let h = seed;
  let i = start;
  for (const last = end - 3; i < last; i += 4) {
    const word =
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24);
    h = murmurMixWord(h, word);
  }
  if (i < end) {
    let tail = bytes[i] as number;
    if (i + 1 < end) tail |= (bytes[i + 1] as number) << 8;
    if (i + 2 < end) tail |= (bytes[i + 2] as number) << 16;
    h ^= murmurScramble(tail);
  }
  return murmurFinalize(h, end - start);
}

/** Mixes one word into a `hash32` state. Exported for callers that compute the hash in a loop of their own. */
export function murmurMixWord(before: number, word: number): number {
  const h = before ^ murmurScramble(word);
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
}

/**
 * Finalizes a `hash32` state. If the input ends with a partial word, the caller must first pass that word through
 * `murmurScramble` and XOR the result into the state.
 */
export function murmurFinalize(before: number, length: number): number {
  let h = before ^ length;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

export function murmurScramble(word: number): number {
  const k = Math.imul(word, 0xcc9e2d51);
  return Math.imul((k << 15) | (k >>> 17), 0x1b873593);
}

export function halfSipHash13(bytes: Uint8Array, start: number, end: number, key0: number, key1: number): number {
  // Convert the hash key to signed 32-bit integers. If it were unsigned, V8 would keep the hash state in floating
  // point, which is slower.
  let v0 = key0 | 0;
  let v1 = key1 | 0;
  let v2 = 0x6c796765 ^ key0;
  let v3 = 0x74656462 ^ key1;
  const whole = end - ((end - start) & 3);
  // Every command hashes its key, so the round is written out twice to keep branches out of both loops. `| 0` removes
  // V8's overflow checks.
  for (let i = start | 0; i < whole; i = (i + 4) | 0) {
    const word =
      (bytes[i] as number) |
      ((bytes[(i + 1) | 0] as number) << 8) |
      ((bytes[(i + 2) | 0] as number) << 16) |
      ((bytes[(i + 3) | 0] as number) << 24);
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
  }
  // One round mixes in the trailing bytes and the length. Three finalization rounds follow.
  for (let round = 0, word = lastWord(bytes, whole, end, end - start), mark = 0xff; round < 4; round += 1) {
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
    v2 ^= mark;
    word = 0;
    mark = 0;
  }
  return (v1 ^ v3) >>> 0;
}

function lastWord(bytes: Uint8Array, start: number, end: number, length: number): number {
  let word = length << 24;
  if (start < end) word |= bytes[start] as number;
  if (start + 1 < end) word |= (bytes[start + 1] as number) << 8;
  if (start + 2 < end) word |= (bytes[start + 2] as number) << 16;
  return word;
}

/** The MurmurHash3 finalizer, which is a permutation of the 32-bit integers. */
export function mix32(word: number): number {
  return murmurFinalize(word, 0);
}
