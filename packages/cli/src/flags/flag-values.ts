/** Parsers for flag values. Each throws an `InvalidArgumentError` that describes the valid values. */
import { TextFileError } from '@torc/server/process/text-file';
import { PeerListError } from '@torc/server/settings/peer-list';
import { InvalidArgumentError } from 'commander';

const UNITS: readonly (readonly [name: string, bytes: number])[] = [
  ['gb', 1024 ** 3],
  ['mb', 1024 ** 2],
  ['kb', 1024],
];

export function parseInteger(text: string, min: number, max: number): number {
  const value = Number(text);
  if (/^\d{1,15}$/.test(text) && value >= min && value <= max) return value;
  throw new InvalidArgumentError(`expected an integer from ${min} to ${max}.`);
}

/** The exponent of each size suffix. The base is 1024 if `b` or `i` follows, else 1000, as in Redis and Kubernetes. */
const POWERS: Readonly<Record<string, number>> = { k: 1, m: 2, g: 3, t: 4 };

/**
 * Parses a byte count, or a number with a unit: `2gb`, `2 GB`, `2GiB`, `2Gi`, or the decimal `2G`. At most two decimal
 * places are accepted, because in some locales 1.234 means 1,234.
 */
export function parseSize(text: string, min: number, max: number): number {
  const [, amount = '', letter = '', kind = ''] =
    /^(\d{1,15}|\d{1,12}\.\d{1,2}(?=\s*[kmgt]))\s*(?:([kmgt])(b|i|ib)?|b|bytes)?$/i.exec(text) ?? [];
  const unit = (kind === '' ? 1000 : 1024) ** (POWERS[letter.toLowerCase()] ?? 0);
  const bytes = Math.round(Number(amount) * unit);
  if (amount !== '' && bytes >= min && bytes <= max) return bytes;
  const range = `from ${sizeText(min)} to ${sizeText(max)}`;
  throw new InvalidArgumentError(
    `expected a size ${range}, in bytes or with a unit: 512mb, 1.5gb and 2GiB use powers of 1024, and 2G uses powers of 1000.`,
  );
}

export function parseFraction(text: string, min: number, max: number): number {
  const value = Number(text);
  if (/^\d{1,3}(\.\d{1,6})?$/.test(text) && value >= min && value <= max) return value;
  throw new InvalidArgumentError(`expected a number from ${min} to ${max}.`);
}

/** Formats a size in flag syntax, using the largest unit that divides it exactly. */
export function sizeText(bytes: number): string {
  const unit = UNITS.find(([, size]) => bytes >= size && bytes % size === 0);
  return unit === undefined ? String(bytes) : `${bytes / unit[1]}${unit[0]}`;
}

const DURATIONS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const MAX_DAYS = 36_500;

/** Returns milliseconds. A number without a unit means seconds. */
export function parseDuration(text: string): number {
  const [, amount = '', unit = 's'] = /^(\d{1,12}(?:\.\d{1,3})?)(ms|s|m|h|d)?$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * (DURATIONS[unit] ?? 0));
  if (amount !== '' && ms >= 1 && ms <= MAX_DAYS * 86_400_000) return ms;
  throw new InvalidArgumentError(`expected a duration from 1ms to ${MAX_DAYS}d, with the unit ms, s, m, h or d.`);
}

/** Returns an option parser for integers in the given range. */
export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => parseInteger(text, min, max);
}

/** Calls a parser of the server, and turns its errors into those of Commander. `ending` is added to the message. */
export function rethrowAsArgumentError<T>(parse: () => T, ending = ''): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof PeerListError || error instanceof TextFileError)) throw error;
    throw new InvalidArgumentError(error.message + ending);
  }
}
