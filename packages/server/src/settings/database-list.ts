/** Parses and formats lists of database numbers, such as `1-15` or `1,4-6`. */
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { PeerListError } from './peer-list.ts';

export { firstLayouts, type LayoutPins, layoutPinConflict } from '@torc/node/membership/first-layouts';

const RANGE = /^\s*(\d{1,2})\s*(?:-\s*(\d{1,2})\s*)?$/;

/** Returns the numbers in ascending order, without duplicates. `none` is the empty list. Throws a `PeerListError`. */
export function parseDatabaseList(text: string): number[] {
  if (text.trim().toLowerCase() === 'none') return [];
  const ranges = text.split(',').map(parseRange);
  return DEFAULT_BUCKETS.map(({ db }) => db).filter((db) => ranges.some(([from, to]) => from <= db && db <= to));
}

/** Formats ascending numbers, with consecutive ones joined into ranges. */
export function databaseListText(databases: readonly number[]): string {
  const starts = databases.filter((db) => !databases.includes(db - 1));
  const ends = databases.filter((db) => !databases.includes(db + 1));
  return starts.map((from, at) => (from === ends[at] ? `${from}` : `${from}-${ends[at]}`)).join(',') || 'none';
}

function parseRange(text: string): readonly [number, number] {
  const [, first, last = first] = RANGE.exec(text) ?? [];
  const [from, to] = [Number(first), Number(last)];
  if (from <= to && to < DEFAULT_BUCKETS.length) return [from, to];
  throw new PeerListError(
    `invalid databases ${JSON.stringify(text.trim())}: use numbers or ranges from 0 to ${DEFAULT_BUCKETS.length - 1}, as in 1-15 or 1,4-6`,
  );
}
