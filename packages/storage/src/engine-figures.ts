/** The engine's statistics, for INFO, metrics and benches. */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import type { Engine } from './engine.ts';
import type { MemoryReport } from './cache/memory-budget.ts';

export interface EngineFigures {
  readonly memtableUsedBytes: number;
  readonly memtableHeldBytes: number;
  readonly memtableKeys: number;
  readonly frozenMemtables: number;
  readonly tables: number;
  readonly runs: number;
  /** Of each run, the newest first: how many tables it has. The last is the bottom. */
  readonly runTables: readonly number[];
  /** Of the tables that the manifest names. */
  readonly tableBytes: number;
  /** Written to the log since the start. */
  readonly logBytes: number;
  readonly logBatches: number;
  /** Of the syncs that batches waited for. */
  readonly syncs: DurationHistogram;
  /** How hard writers are slowed: 0 to 1. */
  readonly pressure: number;
  readonly flushedBytes: number;
  readonly compactionSteps: number;
  readonly compactedInBytes: number;
  readonly compactedOutBytes: number;
  readonly blockReads: number;
  readonly blockReadBytes: number;
  readonly blockCacheHits: number;
  readonly blockCacheMisses: number;
  readonly recordCacheHits: number;
  readonly recordCacheMisses: number;
  /** The memory that the engine was given, by `--memory`. The report says how the part of it is used that it shares out. */
  readonly memoryBytes: number;
  readonly memory: MemoryReport;
  readonly syncP99Ms: number;
  readonly readP99Ms: number;
  readonly diskFull: boolean;
  readonly damagedRanges: number;
}

export function engineFigures(engine: Engine): EngineFigures {
  const { memtables, shelf, flusher, compactor, blocks, cache, records, budget } = engine.parts;
  const { runs } = shelf.current;
  const tables = runs.flatMap((run) => run.tables);
  return {
    memtableUsedBytes: memtables.usedBytes,
    memtableHeldBytes: memtables.heldBytes,
    memtableKeys: memtables.active.memtable.count,
    frozenMemtables: memtables.frozen.length,
    tables: tables.length,
    runs: runs.length,
    runTables: runs.map((run) => run.tables.length),
    tableBytes: shelf.liveBytes,
    logBytes: engine.log.writtenBytes,
    logBatches: engine.log.batches,
    syncs: engine.log.pace.syncs,
    pressure: engine.pressure,
    flushedBytes: flusher.flushedBytes,
    compactionSteps: compactor.steps,
    compactedInBytes: compactor.bytesIn,
    compactedOutBytes: compactor.bytesOut,
    blockReads: blocks.diskReads,
    blockReadBytes: blocks.diskBytes,
    blockCacheHits: cache.hits,
    blockCacheMisses: cache.misses,
    recordCacheHits: records.hits,
    recordCacheMisses: records.misses,
    memoryBytes: engine.parts.memoryBytes,
    memory: budget.report(),
    syncP99Ms: engine.log.pace.p99Ms,
    readP99Ms: blocks.pace.p99Ms,
    diskFull: engine.isFull,
    damagedRanges: tables.reduce((sum, { placed }) => sum + placed.damaged.length, 0),
  };
}
