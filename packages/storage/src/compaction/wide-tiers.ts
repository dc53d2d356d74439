/**
 * Groups sorted runs for wide merges. A merge that frees no space only reduces the number of runs, and costs the same
 * per key however many it takes. Such merges therefore wait for a whole tier of twelve runs by default, so that a key
 * is rewritten once each time the data grows twelvefold.
 *
 * A tier consists of adjacent runs of similar size. A run counts as at least as large as every newer run, so there is
 * one tier per size, and their number grows only with the logarithm of the data.
 */
import type { EngineOptions } from '../options.ts';
import { sumTableMeta, type SortedRun } from '../version/version.ts';
import { uncompressedTableBytes } from './overwritten-bytes.ts';

type TierOptions = Pick<EngineOptions, 'tierRuns' | 'memtableBytes'>;

/** A wide merge takes this many times the runs of an ordinary size-tiered merge. */
const WIDTH_FACTOR = 3;

export function wideMergeRuns({ tierRuns }: TierOptions): number {
  return WIDTH_FACTOR * tierRuns;
}

/** Splits the runs into tiers. The runs and the tiers are ordered newest first. */
export function wideTiersOf(runs: readonly SortedRun[], options: TierOptions): SortedRun[][] {
  const tiers: SortedRun[][] = [];
  let current = -1;
  for (const run of runs) {
    // Uncompressed, a flushed run has about the size of a memtable, which is the middle of the first tier.
    const memtables = sumTableMeta(run.tables, uncompressedTableBytes) / options.memtableBytes;
    const tier = Math.max(0, Math.round(Math.log(memtables) / Math.log(wideMergeRuns(options))));
    if (tier > current) tiers.push([]);
    current = Math.max(current, tier);
    (tiers.at(-1) as SortedRun[]).push(run);
  }
  return tiers;
}

/** Returns the number of runs in the fullest tier, as a multiple of a wide merge. From 1 on, a merge is due. */
export function tierBacklogOf(runs: readonly SortedRun[], options: TierOptions): number {
  return Math.max(0, ...wideTiersOf(runs, options).map((tier) => tier.length)) / wideMergeRuns(options);
}
