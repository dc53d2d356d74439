/**
 * The point lookup. It searches the active memtable, the frozen memtables, the last flushed memtable, the record cache,
 * and then the tables from the newest sorted run to the oldest. The first record found is the result.
 *
 * `peek` uses only data in memory. If it needs a block from disk, it returns `LOOKUP_NEEDS_DISK_READ` and names the
 * block in `wants`. The caller then loads that block and calls `peek` again. Alternatively, the caller can pass a block
 * source that loads blocks itself. A lookup that is answered from memory allocates nothing.
 */
import { copyBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { winningSiblingIsLive } from '@torc/base/record/encoded-record';
import { RecordCache } from '../cache/record-cache.ts';
import type { PendingBatches } from '../commit-log/pending-batches.ts';
import type { BlockRequest } from '../cursor.ts';
import { keyHash } from '../key-hash.ts';
import { EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '../key.ts';
import type { RefCountedMemtable, MemtableSet } from '../memtable/memtable-set.ts';
import type { Memtable } from '../memtable/memtable.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../sstable/block-source.ts';
import { TableLookup } from '../sstable/table-lookup.ts';
import type { Version, VersionSet } from '../version/version-set.ts';
import { isKeyInRanges, type LiveTable, type SortedRun, findTableForKey } from '../version/version.ts';
import type { ReadTrace } from './read-trace.ts';
import {
  RECORD_FROM_ACTIVE_MEMTABLE,
  RECORD_FROM_FROZEN_MEMTABLE,
  RECORD_FROM_FLUSHED_MEMTABLE,
  RECORD_FROM_RECORD_CACHE,
  RECORD_FROM_TABLES,
  type RecordView,
} from './record-view.ts';

export const LOOKUP_KEY_ABSENT = 0;
export const LOOKUP_KEY_FOUND = 1;
export const LOOKUP_NEEDS_DISK_READ = 2;

export type LookupResultCode = typeof LOOKUP_KEY_ABSENT | typeof LOOKUP_KEY_FOUND | typeof LOOKUP_NEEDS_DISK_READ;

const MAX_RANK: number = Number.POSITIVE_INFINITY;

/** The components that a lookup searches. */
export interface PointLookupDeps {
  readonly memtables: MemtableSet;
  readonly versionSet: VersionSet;
  readonly records: RecordCache;
  readonly blocks: BlockSource;
  readonly hashKey0: number;
  readonly hashKey1: number;
  readonly probe: TestInstrumentationProbe;
  readonly pending: PendingBatches;
}

/** How far the search for one key has come, so that it need not start again at the newest run after each disk read. */
export class LookupProgress {
  version: Version | undefined;
  /** The runs of `version` with a higher rank do not have the key. */
  rank = 0;
}

export class PointLookup {
  /** The block to load. Set after `LOOKUP_NEEDS_DISK_READ`. */
  wants: BlockRequest | undefined;
  /** Sorted runs that lookups have searched. A search normally ends at the Bloom filter of one table. */
  runSearches = 0;
  /** Blocks that `PointReader` has read from disk for lookups. */
  diskReads = 0;
  /** Searches for absent keys, which the engine-wide Bloom filter would have saved if it covered all tables. */
  unfilteredSearches = 0;
  readonly #deps: PointLookupDeps;
  readonly #frozenIsDurable: boolean;
  readonly #inTable = new TableLookup();
  readonly #tracing: TracingSource;
  /** Buffer for the encoded engine key, which is built only if tables are searched. */
  #keyBytes = new Uint8Array(256);
  /**
   * True if the previous lookup was for an absent key, according to the Bloom filter that covers all tables. Lookups of
   * absent keys tend to come in streaks. So if this is true, the next lookup checks that filter before it searches the
   * caches.
   */
  #wasAbsent = false;
  /** The address at which the last lookup found its record in the last flushed memtable or the record cache. */
  #cachedRef = 0;
  /** Runs with a higher rank are skipped. */
  #maxRank = MAX_RANK;
  /** The rank of the run that `wants` belongs to. */
  #wantedRank = 0;

  constructor(deps: PointLookupDeps) {
    this.#deps = deps;
    this.#frozenIsDurable = deps.probe.planted('frozen-memtable-called-durable');
    this.#tracing = new TracingSource(deps.blocks);
  }

  peek(key: EngineKey, view: RecordView, trace?: ReadTrace, blocks?: BlockSource): LookupResultCode {
    const { active } = this.#deps.memtables;
    const { memtable } = active;
    const expectsNew = this.#wasAbsent && trace === undefined;
    this.#wasAbsent = false;
    if (expectsNew) this.#prefetchOlder(key);
    const ref = memtable.find(key);
    if (ref !== 0) {
      view.from = RECORD_FROM_ACTIVE_MEMTABLE;
      memtable.fillView(ref, view, this.#deps.pending);
      trace?.memtable(0, 'whole');
      return LOOKUP_KEY_FOUND;
    }
    trace?.memtable(0, 'absent');
    view.clear();
    if (!expectsNew || !this.#isCertainlyAbsent(key))
      return this.#searchOlder(key, view, trace, blocks ?? this.#deps.blocks);
    view.pendingBatch = this.#deps.pending.forUnknownBatch;
    this.#wasAbsent = true;
    return LOOKUP_KEY_ABSENT;
  }

  /** Like `peek`, for a caller that repeats it with the same key and the same `progress`. */
  peekAgain(key: EngineKey, view: RecordView, progress: LookupProgress): LookupResultCode {
    const version = this.#deps.versionSet.current;
    this.#maxRank = progress.version === version ? progress.rank : MAX_RANK;
    try {
      const code = this.peek(key, view);
      progress.version = code === LOOKUP_NEEDS_DISK_READ ? version : undefined;
      progress.rank = this.#wantedRank;
      return code;
    } finally {
      this.#maxRank = MAX_RANK;
    }
  }

  /** Implements `Engine.lend`. */
  lend({ from }: RecordView): DataView | undefined {
    if (from === RECORD_FROM_RECORD_CACHE) return this.#deps.records.lend(this.#cachedRef);
    return from === RECORD_FROM_FLUSHED_MEMTABLE
      ? this.#deps.memtables.lastFlushed?.wordsOf(this.#cachedRef)
      : undefined;
  }

  /** Implements `Engine.prefetch`. */
  prefetch(keys: readonly EngineKey[], count: number): void {
    this.#deps.memtables.active.memtable.prefetch(keys, count);
    if (this.#wasAbsent) for (let i = 0; i < count; i += 1) this.#prefetchOlder(keys[i] as EngineKey);
  }

  /**
   * Prefetches the key's Bloom filter bits, and its hash slots in the frozen memtables, into the CPU cache. They are
   * loaded while the active memtable is being searched, and are then read by `#isCertainlyAbsent`.
   */
  #prefetchOlder(key: EngineKey): void {
    this.#deps.versionSet.current.keyFilter.prefetch(this.#hash(key));
    for (const { memtable } of this.#deps.memtables.frozen) memtable.prefetchSlot(key);
  }

  /** Whether the key is certainly in no frozen memtable or table. The record cache may still hold its tombstone. */
  #isCertainlyAbsent(key: EngineKey): boolean {
    const { keyFilter, unfilteredRuns: unknownRuns } = this.#deps.versionSet.current;
    if (unknownRuns.length > 0 || keyFilter.mayHave(key.hash, key.position)) return false;
    for (const { memtable } of this.#deps.memtables.frozen) if (memtable.find(key) !== 0) return false;
    return true;
  }

  /** Continues a lookup that missed the active memtable. Searches the frozen memtables, the caches and the tables. */
  #searchOlder(key: EngineKey, view: RecordView, trace: ReadTrace | undefined, blocks: BlockSource): LookupResultCode {
    const { memtables, versionSet, records } = this.#deps;
    view.pendingBatch = Math.max(view.pendingBatch, this.#deps.pending.forUnknownBatch);
    for (let at = 0; at < memtables.frozen.length; at += 1) {
      const { memtable } = memtables.frozen[at] as RefCountedMemtable;
      const ref = memtable.find(key);
      trace?.memtable(at + 1, ref === 0 ? 'absent' : 'whole');
      if (ref === 0) continue;
      this.#setPendingBatch(view, memtable.batchOf(ref));
      return showEntry(view, memtable, ref, RECORD_FROM_FROZEN_MEMTABLE);
    }
    if (memtables.lastFlushed !== undefined) {
      const ref = (this.#cachedRef = findInLastFlushed(memtables.lastFlushed, key));
      trace?.keptMemtable(ref === 0 ? 'absent' : 'hit');
      if (ref !== 0) return showEntry(view, memtables.lastFlushed, ref, RECORD_FROM_FLUSHED_MEMTABLE);
    }
    if (records.count > 0) {
      const ref = (this.#cachedRef = records.find(key, this.#hash(key)));
      trace?.recordCache(ref === 0 ? 'absent' : 'hit');
      if (ref !== 0)
        return show(
          view,
          records.bytesOf(ref),
          records.recordAt(ref),
          records.recordEnd(ref),
          RECORD_FROM_RECORD_CACHE,
        );
    }
    return versionSet.current.runs.length > 0 ? this.#tables(key, view, trace, blocks) : LOOKUP_KEY_ABSENT;
  }

  /**
   * Records in `view` that the result must not be sent to a client until the log batch that wrote the record is
   * durable. `batchLow` is the low 32 bits of that batch's number. This also applies to records in a frozen memtable,
   * whose newest batch may not be durable yet.
   */
  #setPendingBatch(view: RecordView, batchLow: number): void {
    if (this.#frozenIsDurable) return;
    view.pendingBatch = Math.max(view.pendingBatch, this.#deps.pending.of(batchLow));
  }

  #tables(key: EngineKey, view: RecordView, trace: ReadTrace | undefined, blocks: BlockSource): LookupResultCode {
    const version = this.#deps.versionSet.current;
    const lookup = this.#inTable;
    lookup.hash = this.#hash(key);
    // Check the Bloom filter that covers all tables, to rule out an absent key without searching each sorted run. A
    // traced read omits this shortcut, so that its trace shows every sorted run.
    const isNew = trace === undefined && !version.keyFilter.mayHave(lookup.hash, key.position);
    this.#wasAbsent = isNew && version.unfilteredRuns.length === 0;
    if (this.#wasAbsent) return LOOKUP_KEY_ABSENT;
    this.#writeKey(key);
    for (const run of isNew ? version.unfilteredRuns : version.runs) {
      if (run.rank > this.#maxRank) continue;
      this.runSearches += 1;
      const code = this.#inRun(run, trace, blocks);
      if (code === LOOKUP_NEEDS_DISK_READ) {
        this.wants = lookup.wants;
        this.#wantedRank = run.rank;
        return LOOKUP_NEEDS_DISK_READ;
      }
      if (code === LOOKUP_KEY_FOUND)
        return show(view, lookup.recordBytes, lookup.recordStart, lookup.recordEnd, RECORD_FROM_TABLES);
    }
    if (isNew) this.unfilteredSearches += version.unfilteredRuns.length;
    return LOOKUP_KEY_ABSENT;
  }

  #inRun(run: SortedRun, trace: ReadTrace | undefined, blocks: BlockSource): LookupResultCode {
    const lookup = this.#inTable;
    const live = findTableForKey(run, lookup.keyBytes, lookup.keyStart, lookup.keyEnd);
    if (live === undefined) {
      if (trace !== undefined)
        for (const { placed } of run.tables) trace.table(placed.meta.number, run.rank, 'outside its bounds');
      return LOOKUP_KEY_ABSENT;
    }
    const { holes } = live.placed;
    if (holes.length > 0 && isKeyInRanges(holes, lookup.keyBytes, lookup.keyStart, lookup.keyEnd)) {
      trace?.table(live.placed.meta.number, run.rank, 'in a dropped range');
      return LOOKUP_KEY_ABSENT;
    }
    return trace === undefined ? live.table.find(lookup, blocks) : this.#traced(live, trace);
  }

  #traced(live: LiveTable, trace: ReadTrace): LookupResultCode {
    const lookup = this.#inTable;
    const { number } = live.placed.meta;
    this.#tracing.trace = trace;
    let code: LookupResultCode;
    try {
      code = live.table.find(lookup, this.#tracing);
    } catch (error) {
      if (error instanceof DamageError) trace.table(number, live.placed.rank, 'damaged');
      throw error;
    }
    if (code === LOOKUP_KEY_FOUND) trace.table(number, live.placed.rank, 'whole');
    if (code === LOOKUP_KEY_ABSENT) {
      const verdict =
        lookup.filterVerdict === 'absent'
          ? 'absent by its filter'
          : lookup.filterVerdict === 'maybe'
            ? 'absent (Bloom filter false positive)'
            : 'absent (the table has no Bloom filter)';
      trace.table(number, live.placed.rank, verdict);
    }
    return code;
  }

  #writeKey(key: EngineKey): void {
    const length = KEY_PREFIX_BYTES + key.end - key.start;
    if (length > this.#keyBytes.length) this.#keyBytes = new Uint8Array(length * 2);
    writeKeyPrefix(this.#keyBytes, 0, key.bucket, key.position);
    copyBytes(key.bytes, key.start, key.end, this.#keyBytes, KEY_PREFIX_BYTES);
    this.#inTable.pointAt(this.#keyBytes, 0, length, key.hash);
  }

  #hash(key: EngineKey): number {
    const { hashKey0, hashKey1 } = this.#deps;
    if (key.hash < 0) key.hash = keyHash(key.bucket, key.bytes, key.start, key.end, hashKey0, hashKey1);
    return key.hash;
  }
}

/**
 * A block source that reports each block found in memory to a `ReadTrace`. Blocks loaded from disk are reported by
 * `PointReader` instead.
 */
class TracingSource implements BlockSource {
  trace: ReadTrace | undefined;
  readonly #blocks: BlockSource;

  constructor(blocks: BlockSource) {
    this.#blocks = blocks;
  }

  peek(owner: TableIdentity, handle: BlockHandle): Uint8Array | undefined {
    const block = this.#blocks.peek(owner, handle);
    if (block !== undefined) this.trace?.block(owner.number, handle.offset, block.length, 'memory', 0);
    return block;
  }
}

/**
 * Looks up a key in the last flushed memtable, which is kept as a read cache. Returns the address of its entry, or 0
 * for a miss. Tombstones and values with an expiry time count as misses. A compaction may have removed them from the
 * SSTables since the flush, so the cached entry could be out of date.
 */
function findInLastFlushed(kept: Memtable, key: EngineKey): number {
  const ref = kept.find(key);
  return ref !== 0 && winningSiblingIsLive(kept.bytesOf(ref), kept.recordAt(ref), Number.POSITIVE_INFINITY) ? ref : 0;
}

function showEntry(view: RecordView, memtable: Memtable, ref: number, from: number): LookupResultCode {
  const start = memtable.recordAt(ref);
  return show(view, memtable.bytesOf(ref), start, start + memtable.recordBytes(ref), from);
}

function show(view: RecordView, bytes: Uint8Array, start: number, end: number, from: number): LookupResultCode {
  view.bytes = bytes;
  view.start = start;
  view.end = end;
  view.from = from;
  return LOOKUP_KEY_FOUND;
}
