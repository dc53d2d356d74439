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

/**
 * Long inputs are hashed in calls of this size. V8 switches to optimized code at a call, but often not within one long
 * loop, which then takes five times as long.
 */
const CALL_BYTES: number = 16 * 1024;

/** The accumulators between two calls of `addStripes`. */
const ACCUMULATORS = new Int32Array(4);

export function xxh32(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  return xxh32OfDataView(new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength), start, end, seed);
}

/** Like `xxh32`, for callers that hash many ranges of one array. */
export function xxh32OfDataView(words: DataView, start: number, end: number, seed: number): number {
  const stripes = start + ((end - start) & -STRIPE_BYTES);
  if (stripes === start) return finish(seed + PRIME_5 + (end - start), words, start, end);
  resetAccumulators(seed);
  addStripesInCalls(words, start, stripes);
  return finish(mergeAccumulators() + (end - start), words, stripes, end);
}

/** Computes `xxh32` of an input that is supplied in parts. */
export class Xxh32Stream {
  length = 0;
  readonly #seed: number;
  readonly #accumulators: Int32Array;
  /** The beginning of a stripe that continues in the next part. */
  readonly #pending = new Uint8Array(STRIPE_BYTES);
  readonly #pendingWords = new DataView(this.#pending.buffer);

  constructor(seed: number) {
    this.#seed = seed;
    resetAccumulators(seed);
    this.#accumulators = ACCUMULATORS.slice();
  }

  update(part: Uint8Array): void {
    const pendingBytes = this.length % STRIPE_BYTES;
    const start = Math.min(part.length, (STRIPE_BYTES - pendingBytes) % STRIPE_BYTES);
    const stripes = start + ((part.length - start) & -STRIPE_BYTES);
    ACCUMULATORS.set(this.#accumulators);
    this.#pending.set(part.subarray(0, start), pendingBytes);
    if (pendingBytes + start === STRIPE_BYTES) addStripes(this.#pendingWords, 0, STRIPE_BYTES);
    addStripesInCalls(new DataView(part.buffer, part.byteOffset, part.length), start, stripes);
    this.#pending.set(part.subarray(stripes));
    this.#accumulators.set(ACCUMULATORS);
    this.length += part.length;
  }

  digest(): number {
    ACCUMULATORS.set(this.#accumulators);
    const hash = this.length < STRIPE_BYTES ? this.#seed + PRIME_5 : mergeAccumulators();
    return finish(hash + this.length, this.#pendingWords, 0, this.length % STRIPE_BYTES);
  }
}

/** Adds the bytes after the last whole stripe, and mixes the result. */
function finish(stripesHash: number, words: DataView, start: number, end: number): number {
  let hash = stripesHash;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul(rotate(hash + Math.imul(words.getInt32(at, true), PRIME_3), 17), PRIME_4);
  }
  for (; at < end; at += 1) hash = Math.imul(rotate(hash + Math.imul(words.getUint8(at), PRIME_5), 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function resetAccumulators(seed: number): void {
  const sums = ACCUMULATORS;
  sums[0] = seed + PRIME_1 + PRIME_2;
  sums[1] = seed + PRIME_2;
  sums[2] = seed;
  sums[3] = seed - PRIME_1;
}

function mergeAccumulators(): number {
  const sums = ACCUMULATORS;
  const low = rotate(sums[0] as number, 1) + rotate(sums[1] as number, 7);
  return low + rotate(sums[2] as number, 12) + rotate(sums[3] as number, 18);
}

function addStripesInCalls(words: DataView, start: number, end: number): void {
  for (let at = start; at < end; at += CALL_BYTES) addStripes(words, at, Math.min(at + CALL_BYTES, end));
}

/** The main loop of XXH32. It consumes 16 bytes per iteration, one word for each of four independent accumulators. */
function addStripes(words: DataView, start: number, end: number): void {
  const sums = ACCUMULATORS;
  let a = sums[0] as number;
  let b = sums[1] as number;
  let c = sums[2] as number;
  let d = sums[3] as number;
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
  sums[0] = a;
  sums[1] = b;
  sums[2] = c;
  sums[3] = d;
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
