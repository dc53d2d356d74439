/**
 * JSON numbers as Redis keeps them: a 64-bit integer, signed or unsigned, or else a double. The two are distinct, so
 * `1.0` stays `1.0`.
 */

/** An integer is a `bigint`, and a double is a `number`. */
export type JsonNumber = bigint | number;

const MIN_INTEGER = -(2n ** 63n);
const MAX_INTEGER = 2n ** 64n - 1n;

/** `text` must have the syntax of a JSON number. The result is infinite if it exceeds the range of a double. */
export function parseNumber(text: string): JsonNumber {
  if (text.length > 20 || text === '-0' || /[.eE]/.test(text)) return Number(text);
  const integer = BigInt(text);
  return isRepresentable(integer) ? integer : Number(text);
}

export function isRepresentable(value: JsonNumber): boolean {
  return typeof value === 'bigint' ? value >= MIN_INTEGER && value <= MAX_INTEGER : Number.isFinite(value);
}

/** A double has the fewest digits that identify it, and always a point or an exponent. It must be finite. */
export function formatNumber(value: JsonNumber): string {
  if (typeof value === 'bigint') return String(value);
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  const magnitude = Math.abs(value);
  if (magnitude < 1e-5 || magnitude >= 1e16) return value.toExponential().replace('+', '');
  return Number.isInteger(value) ? `${value}.0` : String(value);
}
