/** Creates and connects the engine's components, opening the manifest, the tables and the log in that order. */
import type { Clock } from '@torc/base/ports/clock';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Executor } from '@torc/base/ports/executor';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { Compactor } from './background/compactor.ts';
import { Flusher } from './background/flusher.ts';
import { BackgroundJobControl } from './background/job-control.ts';
import { KeyFilterLoader } from './background/key-filter-loader.ts';
import { runInBackground } from './background-errors.ts';
import { Scrubber } from './background/scrubber.ts';
import { SummaryLoader } from './background/summary-loader.ts';
import type { BackgroundContext } from './background/background-context.ts';
import { BlockCache } from './cache/block-cache.ts';
import { keyFilterLimits, usableMemoryBytes, MemoryBudget } from './cache/memory-budget.ts';
import { RecordCache } from './cache/record-cache.ts';
import type { LogPorts } from './commit-log/commit-log.ts';
import type { PendingBatches } from './commit-log/pending-batches.ts';
import type { TombstonePurgeRule } from './compaction/purge-rule.ts';
import { WriteBarrierDuringKeyRemoval } from './compaction/write-barrier-during-key-removal.ts';
import { subtractExpiredKeysFromCounts } from './compaction/key-count-changes.ts';
import { ExpiryIndex } from './expiry/expiry-index.ts';
import { KeyIndex } from './key-index/key-index.ts';
import { SlotKeyCounts } from './slot-key-counts.ts';
import type { Manifest } from './manifest/manifest.ts';
import { ChunkPool } from './memtable/chunk-pool.ts';
import { MemtableSet } from './memtable/memtable-set.ts';
import type { EngineOptions } from './options.ts';
import { GlobalKeyFilter } from './filter/global-key-filter.ts';
import { BlockStore } from './read/block-store.ts';
import { DeletedRanges } from './read/deleted-ranges.ts';
import { PointLookup } from './read/lookup.ts';
import { recoverEngine, type RecoveredEngine } from './recovery.ts';
import { DiskReserve } from './disk-reserve.ts';
import { keyRangeOfBlock } from './sstable/table-blocks.ts';
import type { LiveKeyCounts } from './live-key-counts.ts';
import { VersionSet } from './version/version-set.ts';
import { TermIndex } from './term-index/term-index.ts';

export interface EnginePorts extends LogPorts {
  readonly clock: Clock;
  readonly compressor: Compressor;
  /** Runs the engine's background jobs (`jobs.ts`). It must use the same data directory as the engine. */
  readonly executor: Executor;
}

/** Number of frozen memtables that the memory budget allows for, in addition to the active one. */
const FROZEN_MEMTABLES = 2;

export interface EngineParts {
  readonly pending: PendingBatches;
  readonly probe: TestInstrumentationProbe;
  readonly compressor: Compressor;
  readonly manifest: Manifest;
  readonly versionSet: VersionSet;
  readonly memtables: MemtableSet;
  readonly records: RecordCache;
  readonly cache: BlockCache;
  readonly budget: MemoryBudget;
  /** The engine's total memory limit. Memtables, indexes and caches may use only a part of this limit. */
  readonly memoryBytes: number;
  readonly blocks: BlockStore;
  readonly lookup: PointLookup;
  readonly control: BackgroundJobControl;
  readonly flusher: Flusher;
  readonly compactor: Compactor;
  readonly scrubber: Scrubber;
  readonly keyFilterLoader: KeyFilterLoader;
  readonly summaries: SummaryLoader;
  readonly keyIndex: KeyIndex;
  readonly termIndex: TermIndex;
  readonly reserve: DiskReserve;
  readonly state: Map<number, number>;
  readonly counts: LiveKeyCounts;
  readonly slotCounts: SlotKeyCounts;
  readonly deletedRanges: DeletedRanges;
  readonly dropping: WriteBarrierDuringKeyRemoval;
  readonly expiries: ExpiryIndex;
  /**
   * The dependencies shared by flushes, compactions and scrubs. They are exposed here for background components that
   * are created outside this file.
   */
  readonly tables: BackgroundContext;
  purgeRule: () => TombstonePurgeRule | Promise<TombstonePurgeRule>;
  /** See `Engine.lendMemory`. */
  lentBytes: number;
}

/** Callbacks from the components to the engine. */
export interface EngineHooks extends Pick<BackgroundContext, BackgroundHook> {
  readonly pending: PendingBatches;
  /** Commits the open batch. Throws a `Refusal` if the log has stopped, because recent writes may then be lost. */
  readonly commitNow: () => void;
}

type BackgroundHook =
  'isClosed' | 'isFull' | 'logSegment' | 'archiveLog' | 'firstKept' | 'logFreed' | 'full' | 'failed' | 'changed';

export interface OpenedEngineParts extends Pick<RecoveredEngine, 'logged' | 'file' | 'nextBatch' | 'report'> {
  readonly parts: EngineParts;
}

export function openEngineParts(ports: EnginePorts, options: EngineOptions, hooks: EngineHooks): OpenedEngineParts {
  const share = (1 + FROZEN_MEMTABLES) * options.memtableBytes;
  const cache = new BlockCache(options.memoryBytes, { poison: ports.probe.cruel('blocks-poisoned') });
  const records = new RecordCache(options.memoryBytes);
  const budget = new MemoryBudget(usableMemoryBytes(options.memoryBytes), share, cache, records);
  const filterLimits = keyFilterLimits(options.memoryBytes, share, () => flexibleBytes(parts) - summaries.neededBytes);
  const onClosed = (table: number): void => onTableClosed(cache, keyIndex, table);
  const versionSet = new VersionSet(ports, new GlobalKeyFilter(filterLimits), onClosed, (all) => control.remove(all));
  const newMemtables = (key0: number, key1: number): MemtableSet => new MemtableSet(key0, key1, new ChunkPool(share));
  const recovered = recoverEngine(ports, options, versionSet, newMemtables);
  const { manifest, memtables, counts, state } = recovered;
  const { hashKey0, hashKey1 } = manifest.contents;
  const blocks = new BlockStore(ports, cache);
  const { probe } = ports;
  const { pending } = hooks;
  const lookup = new PointLookup({ memtables, versionSet, records, blocks, hashKey0, hashKey1, probe, pending });
  const inBackground = (work: Promise<unknown>): void => void runInBackground(ports.clock, work);
  const control = new BackgroundJobControl(ports, manifest.contents.nextTable, inBackground);
  const context = contextOf(ports, options, hooks, { manifest, memtables, versionSet, control }, () => parts);
  const flusher = new Flusher(context, highestRank(versionSet) + 1);
  const compactor = new Compactor(context, flusher);
  const summaries: SummaryLoader = new SummaryLoader(context, () => summaryLimitBytes(parts, filterLimits.minBytes));
  const keyIndex: KeyIndex = new KeyIndex(context, { compressor: ports.compressor, cache, blocks, compactor });
  const parts: EngineParts = {
    pending,
    probe,
    compressor: ports.compressor,
    manifest,
    versionSet,
    memtables,
    records,
    cache,
    budget,
    memoryBytes: options.memoryBytes,
    blocks,
    lookup,
    control,
    flusher,
    compactor,
    scrubber: new Scrubber(context, compactor),
    keyFilterLoader: new KeyFilterLoader(context, compactor, lookup),
    summaries,
    keyIndex,
    termIndex: new TermIndex(keyIndex, memtables, options.memoryBytes, probe.planted('terms-miss-overwrite')),
    reserve: new DiskReserve(ports.disk, options, () => dataBytesOf(parts)),
    state,
    counts,
    slotCounts: new SlotKeyCounts(),
    deletedRanges: new DeletedRanges(),
    dropping: new WriteBarrierDuringKeyRemoval(),
    expiries: new ExpiryIndex(memtables, versionSet, blocks),
    tables: context,
    purgeRule: () => ({ horizon: 0, wallMs: 0 }),
    lentBytes: 0,
  };
  keyIndex.loadAtStartup();
  summaries.loadAtStartup();
  budget.setPinned(pinnedBytesOf(parts));
  return { ...recovered, parts };
}

function onTableClosed(cache: BlockCache, keyIndex: KeyIndex, table: number): void {
  cache.dropTable(table);
  keyIndex.onTableClosed(table);
}

export function onPinnedBytesGrown(parts: EngineParts, listener: () => void): void {
  const { compactor, keyIndex, termIndex, versionSet } = parts;
  versionSet.onFilterGrown(listener);
  compactor.jobs.onThreadStarted = listener;
  keyIndex.onResized = listener;
  termIndex.onGrown = listener;
}

/** The memory that the budget must leave to the parts other than the memtables and the caches. */
export function pinnedBytesOf(parts: EngineParts): number {
  const { versionSet, summaries, keyIndex, expiries, compactor, lentBytes } = parts;
  const tableBytes = versionSet.pinnedBytes + summaries.reservedBytes + keyIndex.pinnedBytes + expiries.sizeBytes;
  return tableBytes + parts.termIndex.sizeBytes + compactor.jobs.threadBytes + lentBytes;
}

/** The engine-wide Bloom filter keeps the memory that it has, and takes `minFilterBytes` at the first flush. */
function summaryLimitBytes(parts: EngineParts, minFilterBytes: number): number {
  return flexibleBytes(parts) - Math.max(parts.versionSet.current.keyFilter.sizeBytes, minFilterBytes);
}

/** The memory that the summaries and the engine-wide Bloom filter may take together. */
function flexibleBytes(parts: EngineParts): number {
  const takenBytes = parts.summaries.reservedBytes + parts.versionSet.current.keyFilter.sizeBytes;
  return parts.budget.maxPinnedBytes - pinnedBytesOf(parts) + takenBytes;
}

/**
 * Builds the context for flushes, compactions and scrubs. `parts` returns the engine's components; it is a function
 * because some of them are created later, though before any background work runs.
 */
function contextOf(
  ports: EnginePorts,
  options: EngineOptions,
  hooks: EngineHooks,
  tables: Pick<BackgroundContext, 'manifest' | 'memtables' | 'versionSet' | 'control'>,
  parts: () => EngineParts,
): BackgroundContext {
  return {
    disk: ports.disk,
    clock: ports.clock,
    probe: ports.probe,
    options,
    ...tables,
    ...hooks,
    purgeRule: () => parts().purgeRule(),
    dropped: (keys, plan) => {
      if (keys.length > 0) hooks.commitNow();
      return subtractExpiredKeysFromCounts(keys, plan, parts());
    },
    indexTables: (metas, pace) => parts().keyIndex.addTables(metas, pace),
    indexBytes: () => parts().keyIndex.sizeBytes,
    damagedRange: (number, offset) => {
      const table = tables.versionSet.table(number);
      return table === undefined ? undefined : keyRangeOfBlock(table, offset, ports.compressor);
    },
    inBackground: (work) => void runInBackground(ports.clock, work),
  };
}

function highestRank(versionSet: VersionSet): number {
  return Math.max(0, ...versionSet.current.runs.map(({ rank }) => rank));
}

function dataBytesOf({ versionSet, memtables }: EngineParts): number {
  return Math.max(versionSet.liveBytes, versionSet.liveKeyBytes) + memtables.usedBytes;
}
