/** Parses a list of database numbers, such as `1-15` or `1,4-6`. */
import { DEFAULT_BUCKETS } from '@torc/node/bucket';

const RANGE = /^\s*(\d{1,2})\s*(?:-\s*(\d{1,2})\s*)?$/;

/** Parses a list such as `1,3-5` or `none`. Returns sorted, distinct database numbers, or an error message. */
export function parseDatabaseNumbers(list: string): number[] | string {
  if (list.trim().toLowerCase() === 'none') return [];
  const ranges: (readonly [number, number])[] = [];
  for (const text of list.split(',')) {
    const [, first, last = first] = RANGE.exec(text) ?? [];
    const [from, to] = [Number(first), Number(last)];
    if (first === undefined || from > to || to >= DEFAULT_BUCKETS.length) {
      return `invalid databases ${JSON.stringify(text.trim())}: use numbers or ranges from 0 to ${DEFAULT_BUCKETS.length - 1}, as in 1-15 or 1,4-6`;
    }
    ranges.push([from, to]);
  }
  return DEFAULT_BUCKETS.map(({ db }) => db).filter((db) => ranges.some(([from, to]) => from <= db && db <= to));
}
