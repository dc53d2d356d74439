/**
 * Splits a full compaction into steps, each of which merges one key range (a slice) into the oldest (bottom) sorted
 * run. A slice covers whole tables of the bottom run, plus the parts of the newer runs that overlap them. Where the
 * bottom run has no table, a slice may end at any key.
 */
import { compareKeys, type KeyRange } from '../key.ts';
import { firstKeyOutsideRanges, keyRangeOf } from '../version/key-ranges.ts';
import { successorKey } from '../sstable/separators.ts';
import { type LiveTable, type SortedRun, sumTableMeta } from '../version/version.ts';
import { estimateRangeBytes, tableSplitPoints } from './range-size.ts';

export interface CompactionKeyRangeSlice {
  readonly range: KeyRange;
  /** The tables of the LSM tree's bottom level that lie in `range`. */
  readonly tables: readonly LiveTable[];
  /** Approximate size of all data in the range. */
  readonly bytes: number;
}

const NO_KEY = new Uint8Array(0);

/**
 * Decides what happens to data whose keys sort after the last bottom-level table. If that data is smaller than this
 * fraction of a compaction step's input size, it is merged into the last table. Otherwise it gets a new table. The
 * threshold equals a quarter of the target table size.
 */
const SMALL_SHARE = 1 / 8;

/**
 * Returns the key range for the next compaction step. The range contains the lowest key at or above `from` in the
 * `upper` sorted runs, and holds at most `maxBytes` of data if possible.
 */
export function nextCompactionKeyRange(
  upper: readonly SortedRun[],
  bottom: readonly LiveTable[],
  from: Uint8Array,
  maxBytes: number,
): CompactionKeyRangeSlice | undefined {
  const start = lowestLive(upper, from);
  if (start === undefined) return undefined;
  let first = bottom.findIndex(({ placed }) => compareKeys(placed.meta.lastKey, start) >= 0);
  if (first < 0) first = bottom.length;
  const sliceOf = (at: number, end: number, to: Uint8Array | undefined): CompactionKeyRangeSlice => {
    const range = keyRangeOf(at === 0 ? NO_KEY : successorKey((bottom[at - 1] as LiveTable).placed.meta.lastKey), to);
    const tables = bottom.slice(at, end);
    return { range, tables, bytes: estimateRangeBytes(upper, range) + sumTableMeta(tables, (meta) => meta.fileBytes) };
  };
  const nextKey = (end: number): Uint8Array | undefined => bottom[end]?.placed.meta.firstKey;
  const gap = sliceOf(first, first, nextKey(first));
  // If only a little data sorts after the last bottom-level table, merge it into that table. Otherwise every full
  // compaction would append another small table.
  if (first === bottom.length && first > 0 && gap.bytes < maxBytes * SMALL_SHARE) {
    const withLast = sliceOf(first - 1, first, undefined);
    if (withLast.bytes <= maxBytes) return withLast;
  }
  const startsInGap = first === bottom.length || compareKeys(start, nextKey(first) as Uint8Array) < 0;
  if (startsInGap && gap.bytes > maxBytes / 2) {
    return gap.bytes <= maxBytes ? gap : sliceOf(first, first, cutAt(upper, gap.range, start, maxBytes));
  }
  if (first === bottom.length) return gap;
  let slice = sliceOf(first, first + 1, nextKey(first + 1));
  for (let end = first + 2; end <= bottom.length; end += 1) {
    const larger = sliceOf(first, end, nextKey(end));
    if (larger.bytes > maxBytes) break;
    slice = larger;
  }
  if (slice.bytes <= maxBytes) return slice;
  return sliceOf(first, first + 1, successorKey((bottom[first] as LiveTable).placed.meta.lastKey));
}

/**
 * Chooses where to split a key range that is too large for one compaction step. It takes the table with the most data
 * in the range, and splits at the end of one of that table's index partitions after `start`.
 */
function cutAt(
  upper: readonly SortedRun[],
  range: KeyRange,
  start: Uint8Array,
  maxBytes: number,
): Uint8Array | undefined {
  let largest: LiveTable | undefined;
  let max = 0;
  for (const run of upper) {
    for (const live of run.tables) {
      const bytes = estimateRangeBytes([{ ...run, tables: [live] }], range);
      if (bytes > max) [largest, max] = [live, bytes];
    }
  }
  let cut: Uint8Array | undefined;
  for (const separator of largest === undefined ? [] : tableSplitPoints(largest, start)) {
    const to = successorKey(separator);
    if (range.to !== undefined && compareKeys(to, range.to) >= 0) break;
    if (cut !== undefined && estimateRangeBytes(upper, { from: range.from, to }) > maxBytes) break;
    cut = to;
  }
  return cut ?? range.to;
}

/**
 * Returns the lowest key at or above `from` that the sorted runs may still hold. Key ranges that have already been
 * compacted or dropped from a table (`holes`) are skipped.
 */
function lowestLive(runs: readonly SortedRun[], from: Uint8Array): Uint8Array | undefined {
  let lowest: Uint8Array | undefined;
  for (const { tables } of runs) {
    for (const { placed } of tables) {
      const { firstKey, lastKey } = placed.meta;
      const key = firstKeyOutsideRanges(placed.holes, compareKeys(firstKey, from) < 0 ? from : firstKey);
      if (key === undefined || compareKeys(key, lastKey) > 0) continue;
      if (lowest === undefined || compareKeys(key, lowest) < 0) lowest = key;
    }
  }
  return lowest;
}
