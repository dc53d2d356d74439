/**
 * A version is an immutable set of live tables, grouped into sorted runs, newest first. Each flush or compaction
 * creates a new version.
 *
 * Each table has a rank, and a higher rank is newer. A run consists of all tables of one rank, which are sorted by key
 * and do not overlap.
 */
import { compareBytes } from '@torc/base/bytes';
import { compareKeys, type KeyRange } from '../key.ts';
import type { ManifestTable } from '../manifest/edit.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import type { Table } from '../sstable/table.ts';

export interface LiveTable {
  readonly placed: ManifestTable;
  readonly table: Table;
}

export interface SortedRun {
  readonly rank: number;
  readonly tables: readonly LiveTable[];
  readonly bytes: number;
}

/** Groups tables into runs by rank, newest first. Rank 0 is the bottom run. */
export function groupIntoRuns(tables: readonly LiveTable[]): SortedRun[] {
  return [...Map.groupBy(tables, ({ placed }) => placed.rank)]
    .sort(([a], [b]) => b - a)
    .map(([rank, run]) => ({
      rank,
      tables: run.sort((a, b) => compareKeys(a.placed.meta.firstKey, b.placed.meta.firstKey)),
      bytes: run.reduce((sum, { placed }) => sum + placed.meta.fileBytes, 0),
    }));
}

/** Sums one metadata field over the tables. */
export function sumTableMeta(tables: readonly LiveTable[], of: (meta: TableMeta) => number): number {
  return tables.reduce((sum, { placed }) => sum + of(placed.meta), 0);
}

/** Returns the table of a sorted run that may hold the key, or `undefined`. */
export function findTableForKey(run: SortedRun, key: Uint8Array, start: number, end: number): LiveTable | undefined {
  const { tables } = run;
  let low = 0;
  let high = tables.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const { lastKey } = (tables[middle] as LiveTable).placed.meta;
    if (compareBytes(lastKey, 0, lastKey.length, key, start, end) < 0) low = middle + 1;
    else high = middle;
  }
  const found = tables[low];
  if (found === undefined) return undefined;
  const { firstKey } = found.placed.meta;
  return compareBytes(firstKey, 0, firstKey.length, key, start, end) <= 0 ? found : undefined;
}

export function isKeyInRanges(ranges: readonly KeyRange[], key: Uint8Array, start: number, end: number): boolean {
  for (const { from, to } of ranges) {
    if (compareBytes(from, 0, from.length, key, start, end) > 0) continue;
    if (to === undefined || compareBytes(key, start, end, to, 0, to.length) < 0) return true;
  }
  return false;
}
