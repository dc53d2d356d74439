/**
 * Estimates the size of key ranges in tables from their top-level indexes, without disk reads. The resolution is one
 * index partition, at most 4,096 entries or 2 MiB. A range that ends within a partition is assumed to include half of
 * it.
 */
import { compareKeys, type KeyRange } from '../key.ts';
import {
  readBlockHandleSize,
  readBlockHandleOffset,
  indexEntryCount,
  indexEntryAt,
  indexLowerBound,
  TOP_INDEX_ENTRY_BYTES,
  TOP_INDEX_PARTITION_HANDLE_OFFSET,
} from '../sstable/index-block.ts';
import { indexSeparatorKeyAt } from '../sstable/separators.ts';
import type { LiveTable, SortedRun } from '../version/version.ts';

const NO_KEY = new Uint8Array(0);

const RESOLUTION_BYTES = 2 * 1024 * 1024;

/**
 * Estimates how many bytes the sorted runs hold in the key range. Data in key ranges that have already been compacted
 * or dropped from a table is not counted.
 */
export function estimateRangeBytes(runs: readonly SortedRun[], range: KeyRange): number {
  let bytes = 0;
  for (const { tables } of runs) for (const live of tables) bytes += liveBytes(live, range);
  return bytes;
}

/** Like `estimateRangeBytes`, but never too low. */
export function maxRangeBytes(runs: readonly SortedRun[], range: KeyRange): number {
  const sizeOf = (run: SortedRun): number => Math.min(run.bytes, estimateRangeBytes([run], range) + RESOLUTION_BYTES);
  return runs.reduce((sum, run) => sum + sizeOf(run), 0);
}

/**
 * Estimates the size of a range that lies within one index partition of each run, where `estimateRangeBytes` returns 0.
 * Its entries are assumed to be of average size.
 */
export function estimateSmallRangeBytes(runs: readonly SortedRun[], entryCount: number): number {
  const tables = runs.flatMap((run) => run.tables);
  const total = (figure: 'fileBytes' | 'entries'): number =>
    tables.reduce((sum, { placed }) => sum + placed.meta[figure], 0);
  return Math.min((entryCount * total('fileBytes')) / Math.max(1, total('entries')), runs.length * RESOLUTION_BYTES);
}

export function estimateLiveBytes(live: LiveTable): number {
  return liveBytes(live, { from: NO_KEY });
}

function liveBytes(live: LiveTable, range: KeyRange): number {
  let bytes = between(live, range.from, range.to);
  for (const { from, to } of live.placed.holes) {
    const start = compareKeys(from, range.from) < 0 ? range.from : from;
    const end = to === undefined || (range.to !== undefined && compareKeys(range.to, to) < 0) ? range.to : to;
    bytes -= between(live, start, end);
  }
  return Math.max(bytes, 0);
}

function between(live: LiveTable, from: Uint8Array, to: Uint8Array | undefined): number {
  const end = to === undefined ? live.placed.meta.fileBytes : bytesBelow(live, to);
  return Math.max(0, end - bytesBelow(live, from));
}

function bytesBelow({ placed: { meta }, table }: LiveTable, key: Uint8Array): number {
  if (compareKeys(key, meta.firstKey) <= 0) return 0;
  if (compareKeys(key, meta.lastKey) > 0) return meta.fileBytes;
  const { topIndex } = table;
  const count = indexEntryCount(topIndex);
  const partition = indexLowerBound(topIndex, TOP_INDEX_ENTRY_BYTES, key, 0, key.length);
  const before = partition === 0 ? 0 : endOf(topIndex, count, partition - 1);
  return (before + endOf(topIndex, count, Math.min(partition, count - 1))) / 2;
}

/** Yields the keys at which a table can be split, in order from `from`. Each is the end of an index partition. */
export function* tableSplitPoints({ table: { topIndex } }: LiveTable, from: Uint8Array): Generator<Uint8Array> {
  const count = indexEntryCount(topIndex);
  for (let i = indexLowerBound(topIndex, TOP_INDEX_ENTRY_BYTES, from, 0, from.length); i < count; i += 1) {
    yield indexSeparatorKeyAt(topIndex, count, i, TOP_INDEX_ENTRY_BYTES);
  }
}

/**
 * Returns the file offset at which a table's index partition ends. That is the end of the partition's index block,
 * which follows its data blocks.
 */
function endOf(topIndex: Uint8Array, count: number, partition: number): number {
  const handle = indexEntryAt(topIndex, count, partition) + TOP_INDEX_PARTITION_HANDLE_OFFSET;
  return readBlockHandleOffset(topIndex, handle) + readBlockHandleSize(topIndex, handle);
}
