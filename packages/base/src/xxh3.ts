/**
 * XXH3, Y. Collet's 64-bit xxHash, with seed 0 and the default secret. Redis uses it for the digest of a value. The
 * code follows the xxHash specification (`xxhash_spec.md`), which defines a separate formula for each range of lengths.
 * It is not cryptographic.
 *
 * The loops work on 32-bit halves, so that they allocate nothing. The remaining steps are few, and use `bigint`.
 */
import { dataViewOf } from './bytes.ts';
import { decodeHex } from './hex.ts';

const PRIME32_1 = 0x9e3779b1;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;

const SECRET_HEX = [
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f',
  'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c',
  '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8',
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364',
  'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e',
  '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
];
const SECRET = dataViewOf(decodeHex(SECRET_HEX.join('')) as Uint8Array);

/** A long input is consumed in stripes, which have 8 bytes for each accumulator. */
const LANES = 8;
const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;

/** The secret as 32-bit halves, which V8 reads faster than a `DataView`. The last stripe has keys of its own. */
const BLOCK_KEYS = halvesOfSecret(0, SECRET.byteLength);
const LAST_STRIPE_KEYS = halvesOfSecret(SECRET.byteLength - 71, STRIPE_BYTES);

const TWO_32 = 2 ** 32;

/** The initial accumulators, each as its low half followed by its high half. */
const INITIAL_HALVES = [PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, BigInt(PRIME32_1)]
  .flatMap((word) => [BigInt.asUintN(32, word), word >> 32n])
  .map(Number);

/** Returns the hash of a byte range as an unsigned 64-bit integer. */
export function xxh3(bytes: Uint8Array, start: number, end: number): bigint {
  const length = end - start;
  const input = new DataView(bytes.buffer, bytes.byteOffset + start, length);
  if (length === 0) return avalancheXxh64(secretAt(56) ^ secretAt(64));
  if (length <= 3) return hashUpTo3(input, length);
  if (length <= 8) return hashUpTo8(input, length);
  if (length <= 16) return hashUpTo16(input, length);
  if (length <= 128) return hashUpTo128(input, length);
  return length <= 240 ? hashUpTo240(input, length) : hashLong(input, length);
}

function hashUpTo3(input: DataView, length: number): bigint {
  const combined =
    input.getUint8(length - 1) | (length << 8) | (input.getUint8(0) << 16) | (input.getUint8(length >> 1) << 24);
  return avalancheXxh64(BigInt((SECRET.getInt32(0, true) ^ SECRET.getInt32(4, true) ^ combined) >>> 0));
}

function hashUpTo8(input: DataView, length: number): bigint {
  const combined = (BigInt(input.getUint32(0, true)) << 32n) | BigInt(input.getUint32(length - 4, true));
  let hash = secretAt(8) ^ secretAt(16) ^ combined;
  hash = u64((hash ^ rotate(hash, 49n) ^ rotate(hash, 24n)) * PRIME_MX2);
  hash = u64((hash ^ ((hash >> 35n) + BigInt(length))) * PRIME_MX2);
  return hash ^ (hash >> 28n);
}

function hashUpTo16(input: DataView, length: number): bigint {
  const low = secretAt(24) ^ secretAt(32) ^ input.getBigUint64(0, true);
  const high = secretAt(40) ^ secretAt(48) ^ input.getBigUint64(length - 8, true);
  // Big-endian reads of the same three words give `low` with its bytes reversed.
  const reversedLow = SECRET.getBigUint64(24) ^ SECRET.getBigUint64(32) ^ input.getBigUint64(0);
  return avalanche(BigInt(length) + reversedLow + high + foldedProduct(low, high));
}

function hashUpTo128(input: DataView, length: number): bigint {
  for (let at = 0; 2 * at < length; at += 16) {
    mixChunk(input, at, 2 * at);
    mixChunk(input, length - at - 16, 2 * at + 16);
  }
  return avalanche(BigInt(length) * PRIME64_1 + takeMixed());
}

function hashUpTo240(input: DataView, length: number): bigint {
  for (let at = 0; at < 128; at += 16) mixChunk(input, at, at);
  const first = avalanche(BigInt(length) * PRIME64_1 + takeMixed());
  for (let at = 128; at + 16 <= length; at += 16) mixChunk(input, at, at - 128 + 3);
  mixChunk(input, length - 16, 119);
  return avalanche(first + takeMixed());
}

/**
 * The accumulators of `hashLong`, laid out like `INITIAL_HALVES`. A half may exceed 32 bits, because carries are
 * propagated only once per block. It stays below 2^38, so it is exact. All calls share this array.
 */
const halves = new Float64Array(2 * LANES);

function hashLong(input: DataView, length: number): bigint {
  halves.set(INITIAL_HALVES);
  const stripes = Math.floor((length - 1) / STRIPE_BYTES);
  for (let stripe = 0; stripe < stripes; stripe += STRIPES_PER_BLOCK) {
    accumulate(input, stripe * STRIPE_BYTES, Math.min(stripes - stripe, STRIPES_PER_BLOCK), BLOCK_KEYS);
    if (stripes - stripe >= STRIPES_PER_BLOCK) scramble();
  }
  accumulate(input, length - STRIPE_BYTES, 1, LAST_STRIPE_KEYS);
  let sum = BigInt(length) * PRIME64_1;
  for (let lane = 0; lane < LANES; lane += 2) sum += foldedProduct(finalLane(lane), finalLane(lane + 1));
  return avalanche(sum);
}

/**
 * Adds stripes of one block to the accumulators. Each word goes to the adjacent lane, and its keyed product to its own
 * lane. The high halves of the products are found once for their sum, in the way of `productHigh`.
 */
function accumulate(input: DataView, start: number, stripes: number, keys: Int32Array): void {
  for (let half = 0; half < 2 * LANES; half += 2) {
    let wordLows = 0;
    let wordHighs = 0;
    let products = 0;
    let productLows = 0;
    const end = (half + 2 * stripes) | 0;
    for (let key = half, at = (start + 4 * half) | 0; key < end; key = (key + 2) | 0, at = (at + STRIPE_BYTES) | 0) {
      const high = input.getInt32((at + 4) | 0, true);
      const low = input.getInt32(at, true);
      const keyedHigh = high ^ (keys[(key + 1) | 0] as number);
      const keyedLow = low ^ (keys[key] as number);
      wordLows += low >>> 0;
      wordHighs = (wordHighs + high) | 0;
      products += (keyedLow >>> 0) * (keyedHigh >>> 0);
      productLows = (productLows + Math.imul(keyedLow, keyedHigh)) | 0;
    }
    add(half ^ 2, wordLows, wordHighs >>> 0);
    add(half, productLows >>> 0, Math.floor((products - (productLows >>> 0)) / TWO_32 + 0.5));
  }
}

function halvesOfSecret(offset: number, sizeBytes: number): Int32Array {
  return Int32Array.from({ length: sizeBytes / 4 }, (_, at) => SECRET.getInt32(offset + 4 * at, true));
}

function add(half: number, low: number, high: number): void {
  halves[half] = (halves[half] as number) + low;
  halves[half + 1] = (halves[half + 1] as number) + high;
}

function scramble(): void {
  const secretOffset = SECRET.byteLength - STRIPE_BYTES;
  for (let half = 0; half < 2 * LANES; half += 2) {
    const low = halves[half] as number;
    const high = ((halves[half + 1] as number) + Math.floor(low / TWO_32)) >>> 0;
    const keyedLow = (low ^ (high >>> 15) ^ SECRET.getInt32(secretOffset + 4 * half, true)) >>> 0;
    const keyedHigh = high ^ SECRET.getInt32(secretOffset + 4 * half + 4, true);
    halves[half] = Math.imul(keyedLow, PRIME32_1) >>> 0;
    halves[half + 1] = (Math.imul(keyedHigh, PRIME32_1) + productHigh(keyedLow, PRIME32_1)) >>> 0;
  }
}

function finalLane(lane: number): bigint {
  const accumulator = BigInt(halves[2 * lane] as number) + (BigInt(halves[2 * lane + 1] as number) << 32n);
  return u64(accumulator) ^ secretAt(11 + 8 * lane);
}

/**
 * Returns the high 32 bits of the product of two unsigned 32-bit integers. The floating-point product is off by less
 * than 2^12, and subtracting the exact low half leaves nearly a multiple of 2^32, so rounding gives the exact result.
 */
function productHigh(a: number, b: number): number {
  return Math.floor((a * b - (Math.imul(a, b) >>> 0)) / TWO_32 + 0.5);
}

/** The sum of the chunks mixed so far, as its low and high halves, without carries. All calls share this array. */
const mixed = new Float64Array(2);

/** Adds the folded product of 16 keyed bytes to `mixed`. It is `foldedProduct`, by long multiplication of halves. */
function mixChunk(input: DataView, at: number, secretOffset: number): void {
  const a0 = (input.getInt32(at, true) ^ SECRET.getInt32(secretOffset, true)) >>> 0;
  const a1 = (input.getInt32(at + 4, true) ^ SECRET.getInt32(secretOffset + 4, true)) >>> 0;
  const b0 = (input.getInt32(at + 8, true) ^ SECRET.getInt32(secretOffset + 8, true)) >>> 0;
  const b1 = (input.getInt32(at + 12, true) ^ SECRET.getInt32(secretOffset + 12, true)) >>> 0;
  const word1 = productHigh(a0, b0) + (Math.imul(a0, b1) >>> 0) + (Math.imul(a1, b0) >>> 0);
  const word2 = productHigh(a0, b1) + productHigh(a1, b0) + (Math.imul(a1, b1) >>> 0) + Math.floor(word1 / TWO_32);
  const word3 = productHigh(a1, b1) + Math.floor(word2 / TWO_32);
  mixed[0] = (mixed[0] as number) + ((Math.imul(a0, b0) ^ word2) >>> 0);
  mixed[1] = (mixed[1] as number) + ((word1 ^ word3) >>> 0);
}

/** Returns the sum in `mixed`, and resets it. */
function takeMixed(): bigint {
  const sum = BigInt(mixed[0] as number) + (BigInt(mixed[1] as number) << 32n);
  mixed.fill(0);
  return sum;
}

/** Multiplies to 128 bits, and combines the two halves of the product with XOR. */
function foldedProduct(a: bigint, b: bigint): bigint {
  const product = a * b;
  return u64(product) ^ (product >> 64n);
}

/** The final mix. `sum` may exceed 64 bits, and is truncated first. */
function avalanche(sum: bigint): bigint {
  let hash = u64(sum);
  hash = u64((hash ^ (hash >> 37n)) * PRIME_MX1);
  return hash ^ (hash >> 32n);
}

function avalancheXxh64(word: bigint): bigint {
  let hash = u64((word ^ (word >> 33n)) * PRIME64_2);
  hash = u64((hash ^ (hash >> 29n)) * PRIME64_3);
  return hash ^ (hash >> 32n);
}

function secretAt(offset: number): bigint {
  return SECRET.getBigUint64(offset, true);
}

function rotate(word: bigint, bits: bigint): bigint {
  return u64(word << bits) | (word >> (64n - bits));
}

function u64(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}
