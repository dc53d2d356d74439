/** Parses the numbers by which SORT orders. It accepts the same text as Redis, which uses C's `strtod`. */
import { latin1Bytes } from '@torc/base/bytes';
import { parseLongDouble } from '../strings/long-double.ts';

const MIN_NORMAL = 2 ** -1022;

const DECIMAL = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;
const HEXADECIMAL = /^[+-]?0x/i;

/** Returns `undefined` if the text is not a number, or is out of range. Empty text is 0. */
export function parseSortWeight(text: string): number | undefined {
  const usual = Number(text);
  if ((usual | 0) === usual && String(usual) === text) return usual;
  const nul = text.indexOf('\0');
  const whole = nul < 0 ? text : text.slice(0, nul);
  if (whole === '') return 0;
  const number = whole.replace(/^[ \t-\r]+/, '');
  const digits = DECIMAL.exec(number)?.[1];
  if (digits !== undefined) return /[1-9]/.test(digits) ? inRange(Number(number)) : 0;
  if (INFINITE.test(number)) return number.startsWith('-') ? -Infinity : Infinity;
  const exact = HEXADECIMAL.test(number) ? parseLongDouble(latin1Bytes(number), 0, number.length) : undefined;
  if (typeof exact !== 'object') return undefined;
  return exact.mantissa === 0n ? 0 : inRange(Number(exact.mantissa) * 2 ** exact.exponent);
}

function inRange(nonZero: number): number | undefined {
  return Number.isFinite(nonZero) && Math.abs(nonZero) >= MIN_NORMAL ? nonZero : undefined;
}
