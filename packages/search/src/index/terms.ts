/**
 * The values in terms (`@torc/base/row-terms`). Numbers and geohashes sort by value, so their ranges are term ranges.
 */
import { latin1Text } from '@torc/base/bytes';
import { geohashScoreOf, type Position } from '@torc/base/geo/geohash';

const numberBytes = new Uint8Array(8);
const numberView = new DataView(numberBytes.buffer);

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
