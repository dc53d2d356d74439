/** Validates the values in a parsed JSON line. Each function throws a `CodecError` that names the property. */
import { CodecError } from '@torc/base/errors';
import type { EntryId } from '@torc/rdb/events';
import { quoteBytes } from '@torc/server/bytes-text';

export type JsonObject = Readonly<Record<string, unknown>>;

const MAX_U64 = 2n ** 64n - 1n;

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Rejects unknown properties, because a misspelled expiry would otherwise be lost silently. */
export function parseJsonObject(value: unknown, name: string, properties: readonly string[]): JsonObject {
  if (!isObject(value)) throw invalidValueError(value, name, 'an object');
  const unknown = Object.keys(value).find((property) => !properties.includes(property));
  if (unknown === undefined) return value;
  const shown = quoteBytes(Buffer.from(unknown.slice(0, 40)));
  throw new CodecError(`${name} has the unknown property ${shown}; it may have ${properties.join(', ')}`);
}

export function parseJsonArray(value: unknown, name: string): readonly unknown[] {
  if (!Array.isArray(value)) throw invalidValueError(value, name, 'an array');
  return value;
}

export function parseJsonBytes(value: unknown, name: string): Uint8Array {
  if (typeof value === 'string' && !/\p{Cs}/u.test(value)) return Buffer.from(value, 'utf8');
  const hex = isObject(value) && Object.keys(value).length === 1 ? value['hex'] : undefined;
  if (typeof hex === 'string' && hex.length % 2 === 0 && !/[^\da-f]/i.test(hex)) return Buffer.from(hex, 'hex');
  throw invalidValueError(value, name, 'a string of valid Unicode, or bytes such as {"hex": "00ff"}');
}

export function parseJsonNonNegativeInteger(value: unknown, name: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw invalidValueError(value, name, 'a non-negative integer');
}

export function parseJsonBoolean(value: unknown, name: string): boolean {
  if (value === undefined || typeof value === 'boolean') return value === true;
  throw invalidValueError(value, name, 'true or false');
}

export function parseJsonExpiry(value: unknown): number | undefined {
  return value === undefined || value === null ? undefined : parseJsonNonNegativeInteger(value, '"expiresAtMs"');
}

export function parseJsonBigint(value: unknown, name: string): bigint {
  return BigInt(
    typeof value === 'string' && /^\d{1,19}$/.test(value) ? value : parseJsonNonNegativeInteger(value, name),
  );
}

export function parseJsonScore(value: unknown): number {
  if (typeof value === 'number') return value;
  if (value === 'inf' || value === '+inf') return Number.POSITIVE_INFINITY;
  if (value === '-inf') return Number.NEGATIVE_INFINITY;
  if (typeof value === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(value)) return Number(value);
  throw invalidValueError(value, 'a score', 'a number, "inf" or "-inf"');
}

export function parseJsonStreamEntryId(value: unknown, name: string): EntryId {
  const parts = typeof value === 'string' && /^\d{1,20}-\d{1,20}$/.test(value) ? value.split('-') : [];
  const [ms, sequence] = parts.map(BigInt);
  if (ms !== undefined && sequence !== undefined && ms <= MAX_U64 && sequence <= MAX_U64) return { ms, sequence };
  throw invalidValueError(value, name, 'a stream ID such as "1700000000000-0"');
}

export function invalidValueError(value: unknown, name: string, expected: string): CodecError {
  return new CodecError(value === undefined ? `${name} is missing` : `${name} must be ${expected}`);
}
