/**
 * Formats doubles as C's `printf` does. JavaScript's `toFixed` and `toExponential` produce the same digits, except that
 * they round an exact tie up, where C rounds it to the even digit.
 */

/** Formats a number as `%.14g`, which is Lua's `tostring`, or with another precision. `redis.call` needs 17. */
export function formatNumber(value: number, precision = 14): string {
  if (precision >= 14 && printsAsInteger(value)) return `${value}`;
  // A safe integer has at most 16 digits. Zero is excluded because JavaScript omits the sign of -0.
  if (precision >= 16 && value !== 0 && Number.isSafeInteger(value)) return `${value}`;
  return (isNegative(value) ? '-' : '') + formatAbsoluteValue(Math.abs(value), 'g', precision, false);
}

/** Whether JavaScript prints the number as `%.14g` does, which is far quicker than the general conversion. */
export function printsAsInteger(value: number): boolean {
  return Number.isInteger(value) && Math.abs(value) < 1e14 && !Object.is(value, -0);
}

/** NaN counts as negative, because arithmetic on x86-64 produces a NaN that C prints as `-nan`. */
export function isNegative(value: number): boolean {
  return !(value >= 0) || Object.is(value, -0);
}

/** Formats a number without its sign. `precision` is at most 99, and `alternate` is the `#` flag. */
export function formatAbsoluteValue(
  value: number,
  style: 'e' | 'f' | 'g',
  precision: number,
  alternate: boolean,
): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'nan' : 'inf';
  let text: string;
  if (style === 'g') text = general(value, Math.max(precision, 1), alternate);
  else text = style === 'f' ? fixed(value, precision) : exponential(value, precision);
  return alternate && !text.includes('.') ? text.replace(/e|$/, '.$&') : text;
}

function general(value: number, precision: number, keepsZeros: boolean): string {
  const [mantissa = '', exponentText = ''] = exponential(value, precision - 1).split('e');
  const exponent = Number(exponentText);
  const trim = (text: string): string => (keepsZeros || !text.includes('.') ? text : text.replace(/\.?0*$/, ''));
  if (exponent < -4 || exponent >= precision) return `${trim(mantissa)}e${exponentText}`;
  const digits = mantissa.replace('.', '');
  if (exponent < 0) return trim(`0.${'0'.repeat(-exponent - 1)}${digits}`);
  return exponent === precision - 1 ? digits : trim(`${digits.slice(0, exponent + 1)}.${digits.slice(exponent + 1)}`);
}

function fixed(value: number, decimals: number): string {
  // From 1e21 on, `toFixed` switches to exponential notation.
  if (value >= 1e21) return `${BigInt(value)}${decimals > 0 ? '.' : ''}${'0'.repeat(decimals)}`;
  return (isTie(value, decimals) ? roundedDown(value.toFixed(decimals + 1)) : undefined) ?? value.toFixed(decimals);
}

function exponential(value: number, decimals: number): string {
  const [rounded = '', exponent = ''] = value.toExponential(decimals).split('e');
  const exact = isTie(value, decimals - Number(exponent)) ? value.toExponential(decimals + 1) : undefined;
  const mantissa = exact === undefined ? undefined : roundedDown(exact.slice(0, exact.indexOf('e')));
  return `${mantissa ?? rounded}e${exponent.charAt(0)}${exponent.slice(1).padStart(2, '0')}`;
}

/** Whether the value is exactly halfway between two multiples of 10 to the power of `-decimals`. */
function isTie(value: number, decimals: number): boolean {
  return (value * 2 ** (decimals + 1)) % 2 === 1 && (decimals >= 0 || value % 5 ** -decimals === 0);
}

/** Drops the final 5 of a tie. Returns `undefined` if the digit before it is odd, so that the tie rounds up. */
function roundedDown(exact: string): string | undefined {
  const truncated = exact.replace(/\.?5$/, '');
  return Number(truncated.at(-1)) % 2 === 0 ? truncated : undefined;
}
