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

/** Estimates the number of distinct elements. The result is infinite if all registers are saturated. */
export function estimateCardinality(registers: Uint8Array): number {
  const histogram = new Uint16Array(DISTINCT_VALUES_PER_REGISTER);
  for (let index = 0; index < REGISTER_COUNT; index += 1) (histogram[registers[index] as number] as number) += 1;
  const shareOf = (value: number): number => (histogram[value] as number) / REGISTER_COUNT;
  let sum = REGISTER_COUNT * tau(1 - shareOf(RUN_BITS + 1));
  for (let value = RUN_BITS; value >= 1; value -= 1) sum = (sum + (histogram[value] as number)) / 2;
  sum += REGISTER_COUNT * sigma(shareOf(0));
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
