/** The engine's statistics, for INFO, metrics and benchmarks. */
import { diskLimitOf } from '@torc/base/disk-limits';
import type { DurationHistogram } from '@torc/base/duration-histogram';
import type { Engine } from './engine.ts';
import type { KeyIndexStatus } from './key-index/key-index.ts';
import type { MemoryReport } from './cache/memory-budget.ts';
import type { SyncSummary } from './commit-log/recent-syncs.ts';

export interface EngineStats extends SyncSummary {
  readonly memtableUsedBytes: number;
  readonly memtableHeldBytes: number;
  readonly memtableKeys: number;
  readonly frozenMemtables: number;
  readonly tables: number;
  readonly runs: number;
  /** The number of tables in each sorted run, from the newest run to the oldest. */
  readonly runTables: readonly number[];
  /** Total size of the tables in the manifest. */
  readonly tableBytes: number;
  /** Bytes written to the log since startup. */
  readonly logBytes: number;
  readonly logBatches: number;
  /** Durations of the log syncs that batches waited for. */
  readonly syncs: DurationHistogram;
  /** Write throttling, from 0 (none) to 1. */
  readonly pressure: number;
  /** Total delay that write throttling has imposed on log batches. */
  readonly throttledMs: number;
  /** Sorted runs that point lookups have searched. */
  readonly runSearches: number;
  /** Blocks that point lookups have read from disk. */
  readonly lookupDiskReads: number;
  /** The size of the tables' summaries that are in memory, and of all of them. */
  readonly summaryBytes: number;
  readonly neededSummaryBytes: number;
  readonly keyIndexes: readonly KeyIndexStatus[];
  readonly flushedBytes: number;
  readonly compactionSteps: number;
  readonly compactedOutBytes: number;
  readonly blockReads: number;
  readonly blockReadBytes: number;
  readonly blockCacheHits: number;
  readonly blockCacheMisses: number;
  readonly recordCacheHits: number;
  readonly recordCacheMisses: number;
  /**
   * The engine's total memory limit (`--memory`). The `memory` field has a breakdown of the part that is used for
   * memtables, indexes and caches.
   */
  readonly memoryBytes: number;
  readonly memory: MemoryReport;
  readonly readP99Ms: number;
  readonly diskFull: boolean;
  /** Why the disk is full, unless the reason is its free space. */
  readonly diskLimit: string | undefined;
  readonly damagedRanges: number;
}

export function engineStatsOf(engine: Engine): EngineStats {
  const { memtables, versionSet, flusher, compactor, blocks, cache, records, budget } = engine.parts;
  const { runs } = versionSet.current;
  const tables = runs.flatMap((run) => run.tables);
  return {
    memtableUsedBytes: memtables.usedBytes,
    memtableHeldBytes: memtables.heldBytes,
    memtableKeys: memtables.active.memtable.count,
    frozenMemtables: memtables.frozen.length,
    tables: tables.length,
    runs: runs.length,
    runTables: runs.map((run) => run.tables.length),
    tableBytes: versionSet.liveBytes,
    logBytes: engine.log.writtenBytes,
    logBatches: engine.log.batches,
    syncs: engine.log.pace.syncs,
    pressure: engine.pressure,
    throttledMs: engine.log.throttledMs,
    runSearches: engine.parts.lookup.runSearches,
    lookupDiskReads: engine.parts.lookup.diskReads,
    summaryBytes: engine.parts.summaries.loadedBytes,
    neededSummaryBytes: engine.parts.summaries.neededBytes,
    keyIndexes: engine.parts.keyIndex.status(),
    flushedBytes: flusher.flushedBytes,
    compactionSteps: compactor.steps,
    compactedOutBytes: compactor.bytesOut,
    blockReads: blocks.diskReads,
    blockReadBytes: blocks.diskBytes,
    blockCacheHits: cache.hits,
    blockCacheMisses: cache.misses,
    recordCacheHits: records.hits,
    recordCacheMisses: records.misses,
    memoryBytes: engine.parts.memoryBytes,
    memory: budget.report(),
    ...engine.log.syncSummary(),
    readP99Ms: blocks.pace.p99Ms,
    diskFull: engine.isFull,
    diskLimit: diskLimitOf(engine.parts.reserve.lastError),
    damagedRanges: tables.reduce((sum, { placed }) => sum + placed.damaged.length, 0),
  };
}
