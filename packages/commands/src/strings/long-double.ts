/**
 * The floating-point numbers of INCRBYFLOAT. Redis adds in x86's 80-bit format and prints 17 decimal places without
 * trailing zeros. A double has too few bits to give the same results, so this uses integers: a value is `mantissa *
 * 2^exponent`, rounded to nearest, ties to even.
 */
import { latin1Text } from '@torc/base/bytes';
export interface LongDouble {
  readonly mantissa: bigint;
  readonly exponent: number;
}

const MANTISSA_BITS = 64;

/** The range of binary exponents in the 80-bit format, including subnormal numbers. */
const HIGHEST = 16384;
const LOWEST = -16445;

/** Maximum length of a number's text. The limit is the same as in Redis. */
export const MAX_LONG_DOUBLE_CHARS: number = 5 * 1024 - 1;

const ZERO: LongDouble = { mantissa: 0n, exponent: 0 };

const DECIMAL_SCALE: bigint = 10n ** 17n;

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x([0-9a-f]*)\.?([0-9a-f]*)(?:p([+-]?\d+))?$/i;

/** Returns `undefined` for invalid or out-of-range input, and `'infinite'` for a literal infinity. */
export function parseLongDouble(bytes: Uint8Array, start: number, end: number): LongDouble | 'infinite' | undefined {
  if (end - start > MAX_LONG_DOUBLE_CHARS || end === start) return undefined;
  const text = latin1Text(bytes, start, end);
  if (/^[+-]?inf(inity)?$/i.test(text)) return 'infinite';
  if (DECIMAL.test(text)) return parseDecimal(text);
  const hex = HEXADECIMAL.exec(text);
  return hex === null ? undefined : parseHexadecimal(hex);
}

function parseDecimal(text: string): LongDouble | undefined {
  const [significand = '', power = '0'] = text.toLowerCase().split('e');
  const point = significand.indexOf('.');
  const fraction = point < 0 ? 0 : significand.length - point - 1;
  const digits = BigInt(significand.replace(/[+.-]/g, ''));
  if (digits === 0n) return ZERO;
  // Reject an exponent so extreme that the number is out of range whatever its digits are. This avoids building a huge
  // bigint.
  const tenPower = Number(power) - fraction;
  if (tenPower > MAX_LONG_DOUBLE_CHARS) return undefined;
  if (tenPower < -2 * MAX_LONG_DOUBLE_CHARS) return undefined;
  const signed = significand.startsWith('-') ? -digits : digits;
  return inRange(
    tenPower >= 0 ? rounded(signed * 10n ** BigInt(tenPower), 0) : divided(signed, 10n ** BigInt(-tenPower)),
  );
}

function parseHexadecimal([, sign, whole = '', fraction = '', power = '0']: RegExpExecArray): LongDouble | undefined {
  if (whole === '' && fraction === '') return undefined;
  const digits = BigInt(`0x${whole}${fraction}`);
  if (digits === 0n) return ZERO;
  return inRange(rounded(sign === '-' ? -digits : digits, Number(power) - 4 * fraction.length));
}

/** Returns the sum, or `undefined` on overflow. */
export function addLongDouble(a: LongDouble, b: LongDouble): LongDouble | undefined {
  if (a.mantissa === 0n) return b;
  if (b.mantissa === 0n) return a;
  const low = Math.min(a.exponent, b.exponent);
  const sum = (a.mantissa << BigInt(a.exponent - low)) + (b.mantissa << BigInt(b.exponent - low));
  if (sum === 0n) return ZERO;
  return inRange(rounded(sum, low));
}

/** Formats with at most 17 decimal places, rounded to nearest with ties to even, without trailing zeros or `-0`. */
export function longDoubleText({ mantissa, exponent }: LongDouble): string {
  const magnitude = mantissa < 0n ? -mantissa : mantissa;
  const scaled =
    exponent >= 0
      ? (magnitude << BigInt(exponent)) * DECIMAL_SCALE
      : quotient(magnitude * DECIMAL_SCALE, 1n << BigInt(-exponent));
  const digits = scaled.toString().padStart(18, '0');
  const text = `${digits.slice(0, -17)}.${digits.slice(-17)}`.replace(/\.?0+$/, '');
  return mantissa < 0n && scaled !== 0n ? `-${text}` : text;
}

function divided(numerator: bigint, denominator: bigint): LongDouble {
  // The quotient needs all bits of the mantissa, and one more to detect a tie.
  const extra = Math.max(0, MANTISSA_BITS + 2 + bitsOf(denominator) - bitsOf(numerator));
  const shifted = numerator << BigInt(extra);
  const whole = shifted / denominator;
  const isExact = whole * denominator === shifted;
  const sticky = isExact ? 0n : numerator < 0n ? -1n : 1n;
  return rounded(whole * 2n + sticky, -extra - 1);
}

function rounded(value: bigint, exponent: number): LongDouble {
  if (value === 0n) return ZERO;
  const drop = Math.max(bitsOf(value) - MANTISSA_BITS, LOWEST - exponent);
  if (drop <= 0) return { mantissa: value, exponent };
  // The value underflows to zero. Checking here avoids building a huge number.
  if (drop > bitsOf(value) + 1) return ZERO;
  const negative = value < 0n;
  const kept = quotient(negative ? -value : value, 1n << BigInt(drop));
  return { mantissa: negative ? -kept : kept, exponent: exponent + drop };
}

/** Divides positive numbers, rounding to nearest with ties to even. */
function quotient(numerator: bigint, denominator: bigint): bigint {
  const whole = numerator / denominator;
  const twice = (numerator - whole * denominator) * 2n;
  if (twice > denominator || (twice === denominator && (whole & 1n) === 1n)) return whole + 1n;
  return whole;
}

/** Returns `undefined` if the value overflows or has underflowed to zero. Redis rejects such numbers too. */
function inRange(value: LongDouble): LongDouble | undefined {
  if (value.mantissa === 0n) return undefined;
  return bitsOf(value.mantissa) + value.exponent > HIGHEST ? undefined : value;
}

function bitsOf(value: bigint): number {
  const magnitude = value < 0n ? -value : value;
  // The estimate may have been rounded up or down, across a power of two.
  const estimate = Math.floor(Math.log2(Number(magnitude)));
  if (Number.isFinite(estimate)) return estimate + 32 - Math.clz32(Number(magnitude >> BigInt(estimate)));
  return magnitude === 0n ? 0 : magnitude.toString(2).length;
}
