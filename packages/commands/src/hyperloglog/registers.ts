/**
 * The HyperLogLog algorithm. An element's hash selects a register, which keeps the longest run of zero bits that it
 * has seen in the rest of a hash, plus one. The estimator is that of Otmar Ertl, "New cardinality estimation
 * algorithms for HyperLogLog sketches" (2017).
 */
import { murmurHash64A } from './murmur.ts';

const INDEX_BITS = 14;
export const REGISTER_COUNT: number = 2 ** INDEX_BITS;
/** A stored register has six bits. */
export const DISTINCT_VALUES_PER_REGISTER = 64;

const RUN_BITS = 64 - INDEX_BITS;
/** A histogram skips zeros only in whole blocks, because a branch for each word would often be mispredicted. */
const BLOCK_WORDS = 16;
const SEED = 0xadc83b19;
const ALPHA: number = 0.5 / Math.LN2;

/**
 * Returns the register that an element selects, times `DISTINCT_VALUES_PER_REGISTER`, plus the value that it offers.
 */
export function hashToRegisterIndexAndValue(bytes: Uint8Array, start: number, end: number): number {
  const { high, low } = murmurHash64A(bytes, start, end, SEED);
  const rest = low >>> INDEX_BITS;
  const zeros = rest !== 0 ? trailingZeros(rest) : high !== 0 ? 32 - INDEX_BITS + trailingZeros(high) : RUN_BITS;
  return (low & (REGISTER_COUNT - 1)) * DISTINCT_VALUES_PER_REGISTER + zeros + 1;
}

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}

/** Returns a view with four registers in each element, whose order depends on the machine. */
export function wordsOfRegisters({ buffer, byteOffset }: Uint8Array): Int32Array {
  return new Int32Array(buffer, byteOffset, REGISTER_COUNT / 4);
}

/** Returns the first index from `from` on whose element is not zero, or the length. */
export function nextNonZeroWord(words: Int32Array, from: number): number {
  let at = from;
  for (const last = words.length - 4; at <= last; at += 4) {
    const any =
      (words[at] as number) | (words[at + 1] as number) | (words[at + 2] as number) | (words[at + 3] as number);
    if (any !== 0) break;
  }
  while (at < words.length && words[at] === 0) at += 1;
  return at;
}

/** Counts the registers with each value above zero. All instances share their counters, so use one at a time. */
export class Histogram {
  /** Neighbouring registers have counters of their own, because equal ones would wait for each other's increments. */
  static readonly #counts = new Int32Array(4 * DISTINCT_VALUES_PER_REGISTER);

  constructor() {
    Histogram.#counts.fill(0);
  }

  static of(registers: Uint8Array): Histogram {
    const [histogram, words] = [new Histogram(), wordsOfRegisters(registers)];
    for (let at = nextNonZeroWord(words, 0); at < words.length; at = nextNonZeroWord(words, at + BLOCK_WORDS)) {
      at -= at % BLOCK_WORDS;
      for (let word = at; word < at + BLOCK_WORDS; word += 1) histogram.addFour(words[word] as number);
    }
    return histogram;
  }

  /** Each byte of `four` is a register. */
  addFour(four: number): void {
    const counts = Histogram.#counts;
    (counts[(four & 0x3f) << 2] as number) += 1;
    (counts[((four >>> 6) & 0xfc) | 1] as number) += 1;
    (counts[((four >>> 14) & 0xfc) | 2] as number) += 1;
    (counts[((four >>> 22) & 0xfc) | 3] as number) += 1;
  }

  countOf(value: number): number {
    let count = 0;
    for (let at = 4 * value; at < 4 * value + 4; at += 1) count += Histogram.#counts[at] as number;
    return count;
  }
}

/** Estimates the number of distinct elements. The result is infinite if all registers are saturated. */
export function estimateCardinality(histogram: Histogram): number {
  let zeros = REGISTER_COUNT;
  for (let value = 1; value < DISTINCT_VALUES_PER_REGISTER; value += 1) zeros -= histogram.countOf(value);
  let sum = REGISTER_COUNT * tau(1 - histogram.countOf(RUN_BITS + 1) / REGISTER_COUNT);
  for (let value = RUN_BITS; value >= 1; value -= 1) sum = (sum + histogram.countOf(value)) / 2;
  sum += REGISTER_COUNT * sigma(zeros / REGISTER_COUNT);
  return Math.round((ALPHA * REGISTER_COUNT * REGISTER_COUNT) / sum);
}

/** Corrects for empty registers: x + the sum of x^(2^k) * 2^(k-1) over all k from 1. */
function sigma(x: number): number {
  if (x === 1) return Infinity;
  let sum = x;
  for (let power = x * x, weight = 1; sum + power * weight !== sum; power *= power, weight *= 2) sum += power * weight;
  return sum;
}

/** Corrects for saturated registers: a third of 1 - x - the sum of (1 - x^(2^-k))^2 * 2^-k over all k from 1. */
function tau(x: number): number {
  if (x === 0 || x === 1) return 0;
  let sum = 1 - x;
  for (let root = Math.sqrt(x), weight = 0.5; ; root = Math.sqrt(root), weight /= 2) {
    const next = sum - (1 - root) ** 2 * weight;
    if (next === sum) return sum / 3;
    sum = next;
  }
}
