/**
 * How the bytes of tables are spread over their keys, as finely as top indexes say it without a read: by partitions of at most
 * 4 Ki entries or 2 MiB. A range that ends within a partition is taken to have half of it.
 */
import { compareKeys, type KeyRange } from '../key.ts';
import {
  handleBytes,
  handleOffset,
  indexCount,
  indexEntryAt,
  indexLowerBound,
  TOP_ENTRY_BYTES,
  TOP_INDEX_HANDLE,
} from '../sstable/index-block.ts';
import { separatorAt } from '../sstable/separators.ts';
import type { LiveTable, Run } from '../version/version.ts';

const NO_KEY = new Uint8Array(0);

/** The bytes of runs in the range, holes left out. */
export function bytesWithin(runs: readonly Run[], range: KeyRange): number {
  let bytes = 0;
  for (const { tables } of runs) for (const live of tables) bytes += liveBytes(live, range);
  return bytes;
}

export function bytesOutsideHoles(live: LiveTable): number {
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
  const count = indexCount(topIndex);
  const partition = indexLowerBound(topIndex, TOP_ENTRY_BYTES, key, 0, key.length);
  const before = partition === 0 ? 0 : endOf(topIndex, count, partition - 1);
  return (before + endOf(topIndex, count, Math.min(partition, count - 1))) / 2;
}

/** Keys at which a table may be cut, from `from` on, in order: each is that of a partition's end. */
export function* cutsFrom({ table: { topIndex } }: LiveTable, from: Uint8Array): Generator<Uint8Array> {
  const count = indexCount(topIndex);
  for (let i = indexLowerBound(topIndex, TOP_ENTRY_BYTES, from, 0, from.length); i < count; i += 1) {
    yield separatorAt(topIndex, count, i, TOP_ENTRY_BYTES);
  }
}

/** A partition ends with its index. */
function endOf(topIndex: Uint8Array, count: number, partition: number): number {
  const handle = indexEntryAt(topIndex, count, partition) + TOP_INDEX_HANDLE;
  return handleOffset(topIndex, handle) + handleBytes(topIndex, handle);
}
