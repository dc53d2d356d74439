/**
 * The values of properties in results, and their conversions. Here and in the whole package, a string is a byte string:
 * it has one character for each byte, so strings compare as their bytes do.
 */
import { formatNumber } from '@torc/lua/numbers/format';
import { parseNumberPrefix } from '@torc/lua/numbers/parse';

/** A property is `undefined` if the document lacks it. Replies then omit it, whereas they show a `null`. */
export type Value = string | number | null | undefined;

/** Accepts infinities, but neither NaN nor surrounding spaces. */
export function numberIn(text: string): number | undefined {
  const parsed = parseNumberPrefix(text, 0);
  return parsed?.end === text.length && !Number.isNaN(parsed.value) ? parsed.value : undefined;
}

export function asNumber(value: Value): number | undefined {
  return typeof value === 'string' ? numberIn(value) : (value ?? undefined);
}

/** Prints a 64-bit integer in full, and any other number with 12 digits, as Redis does. */
export function valueText(value: string | number): string {
  if (typeof value === 'string') return value;
  if (Number.isNaN(value)) return 'nan';
  return Number.isInteger(value) && Math.abs(value) < 2 ** 63 ? `${BigInt(value)}` : formatNumber(value, 12);
}
