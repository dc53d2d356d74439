/**
 * Estimates how many bytes in tables have been superseded, by adding up the sizes of the old records that writes
 * overwrite. The planner uses this to decide whether a merge would free space. Without the estimate, an insert-only
 * workload would cause all data to be rewritten for no gain.
 */
import type { TableMeta } from '../sstable/table-meta.ts';
import { sumTableMeta, type SortedRun } from '../version/version.ts';

export class OverwrittenBytesEstimator {
  /** Number of writes since startup that superseded a record in a memtable or a table. */
  records = 0;
  #bytes = 0;

  /** Estimated uncompressed size of the keys and records in tables that newer writes have overwritten. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Initializes the estimate of overwritten bytes on startup, when the true amount is unknown. `values` is the number
   * of live values. If the tables have more entries than that, some entries are obsolete. The estimate is then the size
   * of all sorted runs except the oldest, as if all of their data had overwritten older data.
   */
  begin(runs: readonly SortedRun[], values: number): void {
    const entries = runs.reduce((sum, { tables }) => sum + sumTableMeta(tables, (meta) => meta.entries), 0);
    if (entries <= values) return;
    for (const { rank, tables } of runs) if (rank !== 0) this.#bytes += sumTableMeta(tables, uncompressedTableBytes);
  }

  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Reduces the estimate of overwritten data by the bytes that a compaction step freed. */
  merged(inputs: readonly SortedRun[], inBytes: number, outBytes: number, runs: readonly SortedRun[]): void {
    const files = inputs.reduce((sum, run) => sum + sumTableMeta(run.tables, (meta) => meta.fileBytes), 0);
    const raw = inputs.reduce((sum, run) => sum + sumTableMeta(run.tables, uncompressedTableBytes), 0);
    const freed = Math.max(0, inBytes - outBytes) * (raw / Math.max(files, 1));
    // If only the bottom run is left, each key is stored once, so no superseded records remain.
    this.#bytes = runs.every(({ rank }) => rank === 0) ? 0 : Math.max(0, this.#bytes - freed);
  }
}

export function uncompressedTableBytes({ keyBytes, recordBytes }: TableMeta): number {
  return keyBytes + recordBytes;
}
