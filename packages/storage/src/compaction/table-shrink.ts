/**
 * Plans compactions for a disk that is nearly full. Such a compaction rewrites a single table, omitting the records
 * that newer sorted runs have overwritten. The new table stays in the same run.
 *
 * A merge of many runs needs space for all their live data before it frees any. A single-table rewrite needs space only
 * for that table's live data, and frees the rest of the table immediately.
 *
 * Reads are unaffected, because a read stops at a key's newest record, and that record stays in its run.
 */
import type { SortedRun } from '../version/version.ts';
import type { CompactionPlan, CompactionPlanOptions } from './planner.ts';
import { estimateLiveBytes } from './range-size.ts';

const NO_KEY = new Uint8Array(0);

/**
 * A table is worth rewriting, even without overwritten records, if at least this fraction of it lies in key ranges that
 * have already been compacted or dropped (`holes`).
 */
const HOLES_SHARE = 0.5;

/**
 * Plans the rewrite of one table that is likely to shrink and whose output fits on the disk. `runs` is ordered newest
 * first. The oldest runs are tried first, because they have the most garbage.
 */
export function planSingleTableCompaction(
  runs: readonly SortedRun[],
  options: CompactionPlanOptions,
): CompactionPlan | undefined {
  const roomBytes = options.roomBytes / options.liveShare;
  for (let at = runs.length - 1; at >= 0; at -= 1) {
    const { rank, tables } = runs[at] as SortedRun;
    for (const live of tables) {
      const { meta, damaged, holes } = live.placed;
      const run: SortedRun = { rank, tables: [live], bytes: meta.fileBytes };
      const bytes = holes.length === 0 ? meta.fileBytes : estimateLiveBytes(live);
      const mayShrink = at > 0 && meta.entries > meta.tombstones && !options.lean.has(meta.number);
      if (!mayShrink && bytes > meta.fileBytes * (1 - HOLES_SHARE)) continue;
      if (damaged.length > 0 || bytes > roomBytes) continue;
      const atBottom = rank === 0;
      return {
        why: 'covered',
        inputs: [run],
        newer: runs.slice(0, at),
        range: { from: NO_KEY },
        atBottom,
        outputRank: rank,
        bytes,
      };
    }
  }
  return undefined;
}

/**
 * These thresholds keep a table from being rewritten too often to free space. Once a compaction has written a table,
 * that table is rewritten again only after a certain fraction of all live values in the engine has been deleted or
 * overwritten. The fraction is `MIN_GARBAGE_SHARE_WHEN_FULL` when the disk is full, and `MIN_GARBAGE_SHARE` otherwise.
 */
const MIN_GARBAGE_SHARE_WHEN_FULL = 0.05;
const MIN_GARBAGE_SHARE = 0.25;

/**
 * Tracks the tables that contain too little garbage to be worth rewriting. A table is added when a compaction writes
 * it, and stays until enough of the engine's data has been deleted or overwritten. An insert-only workload therefore
 * never causes the same table to be rewritten twice.
 */
export class LowGarbageTables {
  /**
   * Maps a table's number to the highest `liveShare` seen since the table was written. `liveShare` is the fraction of
   * all values in the engine's tables that are neither deleted nor overwritten. The drop from that peak to the current
   * `liveShare` estimates how much garbage the table has gained.
   */
  readonly #shares = new Map<number, number>();

  wrote(table: number): void {
    this.#shares.set(table, 0);
  }

  /** Returns the numbers of the tables that hold too little garbage to be worth rewriting now. */
  at(liveShare: number, isFull: boolean, runs: readonly SortedRun[]): ReadonlySet<number> {
    const least = 1 - (isFull ? MIN_GARBAGE_SHARE_WHEN_FULL : MIN_GARBAGE_SHARE);
    const lean = new Set<number>();
    for (const { tables } of runs) {
      for (const { placed } of tables) {
        const { number } = placed.meta;
        const share = this.#shares.get(number);
        if (share !== undefined) this.#shares.set(number, Math.max(share, liveShare));
        if (liveShare > least * Math.max(share ?? 1, liveShare)) lean.add(number);
      }
    }
    this.#forget(runs);
    return lean;
  }

  #forget(runs: readonly SortedRun[]): void {
    if (this.#shares.size <= 2 * runs.reduce((sum, { tables }) => sum + tables.length, 0)) return;
    const live = new Set(runs.flatMap(({ tables }) => tables.map(({ placed }) => placed.meta.number)));
    for (const number of this.#shares.keys()) if (!live.has(number)) this.#shares.delete(number);
  }
}
