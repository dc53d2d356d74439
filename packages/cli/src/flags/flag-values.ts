/** The values of flags out of text. An invalid value throws an error that names the valid ones. */
import { InvalidArgumentError } from 'commander';

const UNITS: readonly (readonly [name: string, bytes: number])[] = [
  ['gb', 1024 ** 3],
  ['mb', 1024 ** 2],
  ['kb', 1024],
];

export function parseWhole(text: string, least: number, most: number): number {
  const value = Number(text);
  if (/^\d{1,15}$/.test(text) && value >= least && value <= most) return value;
  throw new InvalidArgumentError(`it is a whole number from ${least} to ${most}.`);
}

/** Powers of what a unit is one of: with a `b` or an `i` behind the letter 1024, without 1000, as Redis and Kubernetes have it. */
const POWERS: Readonly<Record<string, number>> = { k: 1, m: 2, g: 3, t: 4 };

/**
 * Bytes, or a number with a unit: `2gb`, `2 GB`, `2GiB`, `2Gi`, and `2G`, which is less. At most two decimals, since 1.234 may be more than
 * a thousand where somebody comes from.
 */
export function parseSize(text: string, least: number, most: number): number {
  const [, amount = '', letter = '', kind = ''] =
    /^(\d{1,15}|\d{1,12}\.\d{1,2}(?=\s*[kmgt]))\s*(?:([kmgt])(b|i|ib)?|b|bytes)?$/i.exec(text) ?? [];
  const unit = (kind === '' ? 1000 : 1024) ** (POWERS[letter.toLowerCase()] ?? 0);
  const bytes = Math.round(Number(amount) * unit);
  if (amount !== '' && bytes >= least && bytes <= most) return bytes;
  const range = `from ${sizeText(least)} to ${sizeText(most)}`;
  throw new InvalidArgumentError(
    `it is a size ${range}: bytes, or a number with a unit, such as 512mb, 1.5gb or 2GiB, in powers of 1024, or 2G, in powers of 1000.`,
  );
}

export function parseShare(text: string, least: number, most: number): number {
  const value = Number(text);
  if (/^\d{1,3}(\.\d{1,6})?$/.test(text) && value >= least && value <= most) return value;
  throw new InvalidArgumentError(`it is a number from ${least} to ${most}.`);
}

/** As a flag takes it, in the largest unit that fits. */
export function sizeText(bytes: number): string {
  const unit = UNITS.find(([, size]) => bytes >= size && bytes % size === 0);
  return unit === undefined ? String(bytes) : `${bytes / unit[1]}${unit[0]}`;
}

const DURATIONS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const MAX_DAYS = 36_500;

/** In ms. A plain number is seconds. */
export function parseDuration(text: string): number {
  const [, amount = '', unit = 's'] = /^(\d{1,12}(?:\.\d{1,3})?)(ms|s|m|h|d)?$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * (DURATIONS[unit] ?? 0));
  if (amount !== '' && ms >= 1 && ms <= MAX_DAYS * 86_400_000) return ms;
  throw new InvalidArgumentError(`it is a time from 1ms to ${MAX_DAYS}d: a number with ms, s, m, h or d.`);
}

/** A parser for an option. */
export function wholeIn(least: number, most: number): (text: string) => number {
  return (text) => parseWhole(text, least, most);
}
