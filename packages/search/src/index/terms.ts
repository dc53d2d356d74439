/**
 * Terms: the keys under which an index lists its rows. A term is a byte string of a field's number, the kind of an
 * entry, and the entry's bytes up to a limit. Numbers and geohashes sort by value, so a range of them is a range of
 * terms.
 */
import { latin1Text } from '@torc/base/bytes';
import { geohashScoreOf, type Position } from '@torc/base/geo/geohash';
import { MAX_TERM_BYTES } from '../limits.ts';
import { MISSING, Row } from './row.ts';

/** Every row has exactly one of these three terms. No entry has the kind 0, so they differ from all others. */
export const INDEXED_ROWS = '\0\0i';
export const PENDING_ROWS = '\0\0p';
/** Lists the documents that `FT.INFO` counts in `hash_indexing_failures`. */
export const FAILED_ROWS = '\0\0f';

export const TERM_PREFIX_BYTES = 2;

const numberBytes = new Uint8Array(8);
const numberView = new DataView(numberBytes.buffer);

export function termOf(field: number, kind: number, value: string): string {
  return String.fromCharCode(field, kind) + value.slice(0, MAX_TERM_BYTES - TERM_PREFIX_BYTES);
}

export function termsOfRow(bytes: Uint8Array, start = 0, end: number = bytes.length): Set<string> {
  if (start === end) return new Set([PENDING_ROWS]);
  const row = new Row(bytes, start, end);
  const terms = new Set([row.hasFailed ? FAILED_ROWS : INDEXED_ROWS]);
  for (const field of row.fields()) {
    while (row.next()) if (row.kind <= MISSING) terms.add(termOf(field, row.kind, row.text(MAX_TERM_BYTES)));
  }
  return terms;
}

/** Returns the lowest string that is above all strings with this prefix, or `undefined` if there is none. */
export function afterPrefix(prefix: string): string | undefined {
  let last = prefix.length - 1;
  while (prefix[last] === '\xff') last -= 1;
  return last < 0 ? undefined : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/**
 * Encodes a big-endian f64 with its sign inverted, or all its bits if it is negative. Both zeros give the same bytes.
 */
export function sortableNumber(value: number): string {
  numberView.setFloat64(0, value === 0 ? 0 : value);
  invert(value < 0);
  return latin1Text(numberBytes);
}

export function numberOfSortable(text: string): number {
  for (let i = 0; i < 8; i += 1) numberBytes[i] = text.charCodeAt(i);
  invert(text.charCodeAt(0) < 0x80);
  return numberView.getFloat64(0);
}

/** A position on the eastern or northern edge of the map is moved into the last cell, where a search can find it. */
export function insideGrid({ longitude, latitude }: Position): Position {
  return { longitude: Math.min(longitude, 179.9999999), latitude: Math.min(latitude, 85.0511287) };
}

export function sortablePlace(position: Position): string {
  return sortableNumber(geohashScoreOf(insideGrid(position)));
}

function invert(isNegative: boolean): void {
  numberView.setInt32(0, numberView.getInt32(0) ^ (isNegative ? -1 : 1 << 31));
  if (isNegative) numberView.setInt32(4, ~numberView.getInt32(4));
}
