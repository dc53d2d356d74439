/**
 * Slices of the key space, the steps of a sweep: each takes whole tables of the bottom, and what lies above them. Where there is no
 * table of the bottom, before the first sweep or between two of them, a slice may end anywhere.
 */
import { compareKeys, type KeyRange } from '../key.ts';
import { firstOutside, rangeOf } from '../version/key-ranges.ts';
import { behind } from '../sstable/separators.ts';
import { type LiveTable, type Run, sumOf } from '../version/version.ts';
import { bytesWithin, cutsFrom } from './spread.ts';

export interface Slice {
  readonly range: KeyRange;
  /** Those of the bottom in it. */
  readonly tables: readonly LiveTable[];
  /** All that is in it, about. */
  readonly bytes: number;
}

const NO_KEY = new Uint8Array(0);

/** Of a step, which takes two tables' worth: a quarter of a table is no small one, and to write another one again for it would cost more. */
const SMALL_SHARE = 1 / 8;

/** The slice that has the lowest key of `upper` at or above `from`: of `mostBytes`, or as little as can be. */
export function nextSlice(
  upper: readonly Run[],
  bottom: readonly LiveTable[],
  from: Uint8Array,
  mostBytes: number,
): Slice | undefined {
  const start = lowestLive(upper, from);
  if (start === undefined) return undefined;
  let first = bottom.findIndex(({ placed }) => compareKeys(placed.meta.lastKey, start) >= 0);
  if (first < 0) first = bottom.length;
  const sliceOf = (at: number, end: number, to: Uint8Array | undefined): Slice => {
    const range = rangeOf(at === 0 ? NO_KEY : behind((bottom[at - 1] as LiveTable).placed.meta.lastKey), to);
    const tables = bottom.slice(at, end);
    return { range, tables, bytes: bytesWithin(upper, range) + sumOf(tables, (meta) => meta.fileBytes) };
  };
  const nextKey = (end: number): Uint8Array | undefined => bottom[end]?.placed.meta.firstKey;
  const gap = sliceOf(first, first, nextKey(first));
  // A little above the last table goes into it: else every sweep would leave a small one behind it.
  if (first === bottom.length && first > 0 && gap.bytes < mostBytes * SMALL_SHARE) {
    const withLast = sliceOf(first - 1, first, undefined);
    if (withLast.bytes <= mostBytes) return withLast;
  }
  const startsInGap = first === bottom.length || compareKeys(start, nextKey(first) as Uint8Array) < 0;
  if (startsInGap && gap.bytes > mostBytes / 2) {
    return gap.bytes <= mostBytes ? gap : sliceOf(first, first, cutAt(upper, gap.range, start, mostBytes));
  }
  if (first === bottom.length) return gap;
  let slice = sliceOf(first, first + 1, nextKey(first + 1));
  for (let end = first + 2; end <= bottom.length; end += 1) {
    const larger = sliceOf(first, end, nextKey(end));
    if (larger.bytes > mostBytes) break;
    slice = larger;
  }
  if (slice.bytes <= mostBytes) return slice;
  return sliceOf(first, first + 1, behind((bottom[first] as LiveTable).placed.meta.lastKey));
}

/** Where to end a range that has too much: behind `start`, at a partition's end of the largest table in it. */
function cutAt(upper: readonly Run[], range: KeyRange, start: Uint8Array, mostBytes: number): Uint8Array | undefined {
  let largest: LiveTable | undefined;
  let most = 0;
  for (const run of upper) {
    for (const live of run.tables) {
      const bytes = bytesWithin([{ ...run, tables: [live] }], range);
      if (bytes > most) [largest, most] = [live, bytes];
    }
  }
  let cut: Uint8Array | undefined;
  for (const separator of largest === undefined ? [] : cutsFrom(largest, start)) {
    const to = behind(separator);
    if (range.to !== undefined && compareKeys(to, range.to) >= 0) break;
    if (cut !== undefined && bytesWithin(upper, { from: range.from, to }) > mostBytes) break;
    cut = to;
  }
  return cut ?? range.to;
}

/** The lowest key of the runs at or above `from` that lies in no hole. */
function lowestLive(runs: readonly Run[], from: Uint8Array): Uint8Array | undefined {
  let lowest: Uint8Array | undefined;
  for (const { tables } of runs) {
    for (const { placed } of tables) {
      const { firstKey, lastKey } = placed.meta;
      const key = firstOutside(placed.holes, compareKeys(firstKey, from) < 0 ? from : firstKey);
      if (key === undefined || compareKeys(key, lastKey) > 0) continue;
      if (lowest === undefined || compareKeys(key, lowest) < 0) lowest = key;
    }
  }
  return lowest;
}
