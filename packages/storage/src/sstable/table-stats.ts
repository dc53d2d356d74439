/**
 * Accumulates statistics about a table's entries while the table is written. They are stored in the table's properties
 * block.
 */
import { readIsTombstone, readWinningSiblingExpiresAtMs, readWinningSiblingStamp } from '@torc/base/record/in-place';
import type { NumericTableMeta } from './table-meta.ts';

type LayoutNumber = 'number' | 'fileBytes' | 'blocks' | 'filterBytes' | 'indexBytes';

export type TableStats = Omit<NumericTableMeta, LayoutNumber>;

export function emptyTableStats(): TableStats {
  return {
    entries: 0,
    parts: 0,
    tombstones: 0,
    expiring: 0,
    lowStamp: Number.MAX_SAFE_INTEGER,
    highStamp: 0,
    lowExpiryMs: 0,
    highExpiryMs: 0,
    keyBytes: 0,
    recordBytes: 0,
  };
}

/**
 * Updates the table's statistics for one entry. `keyBytes` is the length of the entry's key, and its record is in
 * `[start, end)` of `record`.
 */
export function addEntryStats(stats: TableStats, keyBytes: number, record: DataView, start: number, end: number): void {
  stats.entries += 1;
  stats.keyBytes += keyBytes;
  stats.recordBytes += end - start;
  if (readIsTombstone(record, start)) stats.tombstones += 1;
  const stamp = readWinningSiblingStamp(record, start);
  if (stamp < stats.lowStamp) stats.lowStamp = stamp;
  if (stamp > stats.highStamp) stats.highStamp = stamp;
  const expiresAtMs = readWinningSiblingExpiresAtMs(record, start);
  if (expiresAtMs === 0) return;
  stats.expiring += 1;
  if (stats.lowExpiryMs === 0 || expiresAtMs < stats.lowExpiryMs) stats.lowExpiryMs = expiresAtMs;
  if (expiresAtMs > stats.highExpiryMs) stats.highExpiryMs = expiresAtMs;
}
