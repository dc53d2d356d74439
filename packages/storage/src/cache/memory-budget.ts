/**
 * Divides a fixed memory budget among the parts of the engine. Memtables, filters and indexes have priority, because
 * the engine cannot work without them. The block cache and the record cache share the remainder.
 *
 * The caches shrink immediately when another part grows, to keep the total within the budget. They grow only in large
 * steps, so that small fluctuations do not resize them constantly.
 */
import { FILTER_BLOCK_BYTES } from '../filter/blocked-bloom-filter.ts';
import type { GlobalKeyFilterLimits } from '../filter/global-key-filter.ts';
import { MAX_POOLED_BYTES } from '../sstable/io-buffer-pool.ts';

const RECORD_CACHE_SHARE = 1 / 4;

/**
 * Minimum sizes of the block cache and the record cache. Each is the smaller of its `_FLOOR_BYTES` and its
 * `_FLOOR_SHARE` of the memory budget.
 */
const BLOCK_CACHE_FLOOR_BYTES: number = 8 * 1024 * 1024;
const BLOCK_CACHE_FLOOR_SHARE = 1 / 8;
const RECORD_CACHE_FLOOR_BYTES: number = 2 * 1024 * 1024;
const RECORD_CACHE_FLOOR_SHARE = 1 / 32;

/**
 * The memory given to the caches changes in steps. One step is `STEP_SHARE` of the memory budget. The caches grow only
 * when at least `GROW_STEPS` steps of memory are unused.
 */
const STEP_SHARE = 1 / 64;
const GROW_STEPS = 2;
const MIN_PINNED_STEP_BYTES: number = 4 * 1024 * 1024;

/** Memory reserved for the JavaScript runtime. The reservation is capped at `RUNTIME_SHARE` of the node's memory. */
const RUNTIME_BYTES: number = 128 * 1024 * 1024;
const RUNTIME_SHARE = 1 / 4;

/**
 * Maximum fraction of the node's memory that is set aside for the I/O buffers of background jobs. Those buffers have a
 * fixed size, which would otherwise take too much of a small budget.
 */
const IO_BUFFERS_SHARE = 1 / 16;

/**
 * Returns how much of a node's memory is available to memtables, indexes and caches. Two amounts are subtracted. One is
 * for the pooled buffers of background jobs. The other is an allowance for untracked memory: garbage collector
 * headroom, fragmentation and small worker buffers.
 */
export function usableMemoryBytes(memoryBytes: number): number {
  const bufferPool = Math.min(MAX_POOLED_BYTES, Math.floor(memoryBytes * IO_BUFFERS_SHARE));
  return memoryBytes - Math.min(RUNTIME_BYTES, Math.floor(memoryBytes * RUNTIME_SHARE)) - bufferPool;
}

/**
 * The engine-wide Bloom filter starts at `KEY_FILTER_MIN_SHARE` of the node's memory. It can grow to
 * `KEY_FILTER_MAX_SHARE` of the memory that the caches would otherwise have.
 */
const KEY_FILTER_MIN_SHARE = 1 / 32;
const KEY_FILTER_MAX_SHARE = 1 / 3;

/** The tables' summaries leave the caches at least this fraction of the memory that they would otherwise have. */
const KEPT_CACHE_SHARE = 1 / 16;

/** The memory of each compaction thread that has been started: its heap, its code and its buffers. */
export const COMPACTION_THREAD_BYTES: number = 32 * 1024 * 1024;

/** `spareBytes` returns the memory that the filter can have without displacing any table's summary. */
export function keyFilterLimits(
  memoryBytes: number,
  memtableShareBytes: number,
  spareBytes: () => number,
): GlobalKeyFilterLimits {
  const minBytes = Math.max(FILTER_BLOCK_BYTES, memoryBytes * KEY_FILTER_MIN_SHARE);
  const shareBytes = (usableMemoryBytes(memoryBytes) - memtableShareBytes) * KEY_FILTER_MAX_SHARE;
  return {
    minBytes,
    get maxBytes(): number {
      return Math.max(minBytes, Math.min(shareBytes, spareBytes()));
    },
  };
}

export interface ResizableCache {
  readonly bytes: number;
  resize(limitBytes: number): void;
}

export interface MemoryReport {
  readonly totalBytes: number;
  /** The memory reserved for memtables, or their actual size if that is larger. */
  readonly memtableBytes: number;
  readonly pinnedBytes: number;
  readonly blockCacheLimitBytes: number;
  readonly blockCacheBytes: number;
  readonly recordCacheLimitBytes: number;
  readonly recordCacheBytes: number;
  /**
   * The amount by which memtables, table filters and indexes, and the minimum cache sizes together exceed the budget.
   */
  readonly overBytes: number;
  readonly over: boolean;
}

export class MemoryBudget {
  readonly #totalBytes: number;
  readonly #memtableShareBytes: number;
  readonly #blockCache: ResizableCache;
  readonly #recordCache: ResizableCache;
  readonly #blockFloor: number;
  readonly #recordFloor: number;
  readonly #stepBytes: number;
  #memtableBytes: number;
  #pinnedBytes = 0;
  #cacheBytes = -1;

  /**
   * `memtableShareBytes` is the memory reserved for memtables: the size of one memtable times the expected maximum
   * number of them.
   */
  constructor(totalBytes: number, memtableShareBytes: number, blockCache: ResizableCache, recordCache: ResizableCache) {
    this.#totalBytes = totalBytes;
    this.#memtableShareBytes = memtableShareBytes;
    this.#memtableBytes = memtableShareBytes;
    this.#blockCache = blockCache;
    this.#recordCache = recordCache;
    this.#blockFloor = Math.min(BLOCK_CACHE_FLOOR_BYTES, Math.floor(totalBytes * BLOCK_CACHE_FLOOR_SHARE));
    this.#recordFloor = Math.min(RECORD_CACHE_FLOOR_BYTES, Math.floor(totalBytes * RECORD_CACHE_FLOOR_SHARE));
    this.#stepBytes = Math.max(1, Math.floor(totalBytes * STEP_SHARE));
    this.#resizeCaches();
  }

  /** The size up to which the summaries, together with all other pinned memory, may grow. */
  get maxPinnedBytes(): number {
    const cacheBytes = this.#totalBytes - this.#memtableShareBytes;
    return cacheBytes - Math.max(this.#blockFloor + this.#recordFloor, cacheBytes * KEPT_CACHE_SHARE);
  }

  /** Sets the size of the filters and indexes of all open tables. */
  setPinned(bytes: number): void {
    this.#pinnedBytes = bytes;
    this.#resizeCaches();
  }

  /**
   * Like `setPinned`, but shrinks the caches by only about one step, because evicting blocks takes time. Returns false
   * if it must be called again, in a later event-loop turn.
   */
  approachPinned(bytes: number): boolean {
    this.setPinned(Math.min(bytes, this.#pinnedBytes + Math.max(this.#stepBytes, MIN_PINNED_STEP_BYTES)));
    return this.#pinnedBytes === bytes;
  }

  /**
   * Records the memory that the memtables currently use. The caches shrink only if it exceeds the memory reserved for
   * memtables.
   */
  setMemtables(bytes: number): void {
    this.#memtableBytes = Math.max(bytes, this.#memtableShareBytes);
    this.#resizeCaches();
  }

  report(): MemoryReport {
    const overBytes = Math.max(0, this.#blockFloor + this.#recordFloor - this.#leftBytes());
    return {
      totalBytes: this.#totalBytes,
      memtableBytes: this.#memtableBytes,
      pinnedBytes: this.#pinnedBytes,
      blockCacheLimitBytes: this.#cacheBytes - this.#recordLimit(),
      blockCacheBytes: this.#blockCache.bytes,
      recordCacheLimitBytes: this.#recordLimit(),
      recordCacheBytes: this.#recordCache.bytes,
      overBytes,
      over: overBytes > 0,
    };
  }

  /**
   * Memory left for the caches. Negative if the memtables and the tables' filters and indexes alone exceed the budget.
   */
  #leftBytes(): number {
    return this.#totalBytes - this.#memtableBytes - this.#pinnedBytes;
  }

  #resizeCaches(): void {
    const left = this.#leftBytes();
    const floor = this.#blockFloor + this.#recordFloor;
    const wanted = Math.max(floor, left - (left % this.#stepBytes));
    const shrinks = Math.max(floor, left) < this.#cacheBytes;
    const grows = wanted >= this.#cacheBytes + GROW_STEPS * this.#stepBytes;
    if (this.#cacheBytes >= 0 && !shrinks && !grows) return;
    this.#cacheBytes = wanted;
    this.#blockCache.resize(wanted - this.#recordLimit());
    this.#recordCache.resize(this.#recordLimit());
  }

  /** Returns the record cache's share of the cache memory, adjusted so that both caches get their minimum. */
  #recordLimit(): number {
    const share = Math.floor(this.#cacheBytes * RECORD_CACHE_SHARE);
    return Math.min(Math.max(share, this.#recordFloor), this.#cacheBytes - this.#blockFloor);
  }
}
