/** Signed 64-bit integers as Redis parses and prints them: a number up to 15 digits, and a bigint beyond. */
export type Int64 = number | bigint;

export const INT64_MAX: bigint = (1n << 63n) - 1n;
export const INT64_MIN: bigint = -(1n << 63n);

/** A number of this many digits is a safe integer, and so is the sum of two. */
const SAFE_DIGITS = 15;
const MAX_DIGITS = 19;

const MINUS = 0x2d;
const ZERO = 0x30;

/** Accepts only the canonical form: no spaces, no plus, no leading zeros, no `-0`. */
export function parseInt64(bytes: Uint8Array, start: number, end: number): Int64 | undefined {
  const negative = start < end && bytes[start] === MINUS;
  const first = negative ? start + 1 : start;
  const digits = end - first;
  if (digits < 1 || digits > MAX_DIGITS) return undefined;
  if (bytes[first] === ZERO) return digits === 1 && !negative ? 0 : undefined;
  let value = 0;
  for (let at = first; at < end; at += 1) {
    const digit = (bytes[at] as number) - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    // `value` loses precision beyond 15 digits. For longer input this loop only validates the digits, and `parseLong`
    // computes the result.
    value = value * 10 + digit;
  }
  if (digits <= SAFE_DIGITS) return negative ? -value : value;
  return parseLong(bytes, first, end, negative);
}

function parseLong(bytes: Uint8Array, first: number, end: number, negative: boolean): bigint | undefined {
  let text = negative ? '-' : '';
  for (let at = first; at < end; at += 1) text += String.fromCharCode(bytes[at] as number);
  const value = BigInt(text);
  return value > INT64_MAX || value < INT64_MIN ? undefined : value;
}

/** Returns `undefined` on overflow. */
export function addInt64(a: Int64, b: Int64): Int64 | undefined {
  if (typeof a === 'number' && typeof b === 'number') {
    const sum = a + b;
    if (Number.isSafeInteger(sum)) return sum;
  }
  const sum = BigInt(a) + BigInt(b);
  return sum > INT64_MAX || sum < INT64_MIN ? undefined : sum;
}

/** The nearest safe integer. */
export function clampToSafeInteger(value: Int64): number {
  if (typeof value === 'number') return value;
  if (value > BigInt(Number.MAX_SAFE_INTEGER)) return Number.MAX_SAFE_INTEGER;
  return value < -BigInt(Number.MAX_SAFE_INTEGER) ? -Number.MAX_SAFE_INTEGER : Number(value);
}
