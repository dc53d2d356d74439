/** Validates the values in a parsed JSON line. Each function throws a `CodecError` that names the property. */
import { CodecError } from '@torc/base/errors';
import type { EntryId } from '@torc/rdb/events';
import { quoted } from '@torc/server/shown-bytes';

export type JsonObject = Readonly<Record<string, unknown>>;

const MAX_U64 = 2n ** 64n - 1n;

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Rejects unknown properties, because a misspelled expiry would otherwise be lost silently. */
export function objectOf(value: unknown, name: string, properties: readonly string[]): JsonObject {
  if (!isObject(value)) throw invalid(value, name, 'an object');
  const unknown = Object.keys(value).find((property) => !properties.includes(property));
  if (unknown === undefined) return value;
  const shown = quoted(Buffer.from(unknown.slice(0, 40)));
  throw new CodecError(`${name} has the unknown property ${shown}; it may have ${properties.join(', ')}`);
}

export function arrayOf(value: unknown, name: string): readonly unknown[] {
  if (!Array.isArray(value)) throw invalid(value, name, 'an array');
  return value;
}

export function bytesOf(value: unknown, name: string): Uint8Array {
  if (typeof value === 'string' && !/\p{Cs}/u.test(value)) return Buffer.from(value, 'utf8');
  const hex = isObject(value) && Object.keys(value).length === 1 ? value['hex'] : undefined;
  if (typeof hex === 'string' && hex.length % 2 === 0 && !/[^\da-f]/i.test(hex)) return Buffer.from(hex, 'hex');
  throw invalid(value, name, 'a string of valid Unicode, or bytes such as {"hex": "00ff"}');
}

export function wholeOf(value: unknown, name: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw invalid(value, name, 'a non-negative integer');
}

export function flagOf(value: unknown, name: string): boolean {
  if (value === undefined || typeof value === 'boolean') return value === true;
  throw invalid(value, name, 'true or false');
}

export function expiryOf(value: unknown): number | undefined {
  return value === undefined || value === null ? undefined : wholeOf(value, '"expiresAtMs"');
}

export function counterOf(value: unknown, name: string): bigint {
  return BigInt(typeof value === 'string' && /^\d{1,19}$/.test(value) ? value : wholeOf(value, name));
}

export function scoreOf(value: unknown): number {
  if (typeof value === 'number') return value;
  if (value === 'inf' || value === '+inf') return Number.POSITIVE_INFINITY;
  if (value === '-inf') return Number.NEGATIVE_INFINITY;
  if (typeof value === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(value)) return Number(value);
  throw invalid(value, 'a score', 'a number, "inf" or "-inf"');
}

export function entryIdOf(value: unknown, name: string): EntryId {
  const parts = typeof value === 'string' && /^\d{1,20}-\d{1,20}$/.test(value) ? value.split('-') : [];
  const [ms, sequence] = parts.map(BigInt);
  if (ms !== undefined && sequence !== undefined && ms <= MAX_U64 && sequence <= MAX_U64) return { ms, sequence };
  throw invalid(value, name, 'a stream ID such as "1700000000000-0"');
}

export function invalid(value: unknown, name: string, expected: string): CodecError {
  return new CodecError(value === undefined ? `${name} is missing` : `${name} must be ${expected}`);
}
