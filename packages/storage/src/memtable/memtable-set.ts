/**
 * Manages an engine's memtables. The active memtable accepts writes, and frozen memtables wait to be flushed.
 *
 * The most recently flushed memtable is kept as a read cache. Its keys are the most likely to be read or overwritten
 * next, and reading them from the flushed SSTable is slower.
 *
 * A memtable's memory is reused once the memtable has been flushed, no longer serves as that cache, and is not pinned
 * by any reader.
 */
import { assert } from '@torc/base/assert';
import type { ChunkPool } from './chunk-pool.ts';
import { Memtable } from './memtable.ts';

/**
 * A copy of the engine's persisted variables and key counts, taken when a memtable is frozen. Freezing also starts a
 * new commit log segment, numbered `logFloor`. By the time that segment accepts writes, the copied values are durable
 * in the log.
 */
export interface EngineStateAtMemtableFreeze {
  /**
   * The number of the first log segment that is still needed once this memtable has been flushed. Earlier segments
   * contain only data of this memtable or older ones.
   */
  readonly logFloor: number;
  readonly state: ReadonlyMap<number, number>;
  /**
   * The number of keys in each database (bucket) when the memtable was frozen. The counts are reduced if a compaction
   * drops expired values before this memtable is flushed.
   */
  readonly counts: Map<number, number>;
}

export class RefCountedMemtable {
  readonly memtable: Memtable;
  frozenAt: EngineStateAtMemtableFreeze | undefined;
  /**
   * Locates this memtable's data among the sorted runs of SSTables, after it has been flushed. Sorted runs are numbered
   * by rank, from oldest to newest. This is the rank of the newest sorted run that holds no data newer than this
   * memtable. It is -1 before the flush.
   */
  rank = -1;
  #pins = 0;
  #isRetired = false;

  constructor(memtable: Memtable) {
    this.memtable = memtable;
  }

  pin(): void {
    this.#pins += 1;
  }

  unpin(): void {
    this.#pins -= 1;
    assert(this.#pins >= 0, 'a memtable was unpinned more often than it was pinned');
    this.#releaseIfFree();
  }

  /**
   * Frees the memtable's memory as soon as no reader has it pinned. Call it only after the memtable has been flushed
   * and new readers can no longer reach it.
   */
  retire(): void {
    this.#isRetired = true;
    this.#releaseIfFree();
  }

  #releaseIfFree(): void {
    if (this.#isRetired && this.#pins === 0) this.memtable.release();
  }
}

export class MemtableSet {
  /** Counts the released memtables. A borrower compares it to assert that its bytes are intact. */
  readonly releases: { count: number } = { count: 0 };
  readonly #hashKey0: number;
  readonly #hashKey1: number;
  readonly #pool: ChunkPool;
  #active: RefCountedMemtable;
  #frozen: readonly RefCountedMemtable[] = [];
  /** Total size of the frozen memtables' entries. It is cached because every write checks it. */
  #frozenBytes = 0;
  /** The size of the largest entry in the frozen memtables. It is cached for the same reason. */
  #frozenLargestBytes = 0;
  #lastFlushed: RefCountedMemtable | undefined;

  constructor(hashKey0: number, hashKey1: number, pool: ChunkPool) {
    this.#hashKey0 = hashKey0;
    this.#hashKey1 = hashKey1;
    this.#pool = pool;
    this.#active = this.#fresh();
  }

  get active(): RefCountedMemtable {
    return this.#active;
  }

  /**
   * The frozen memtables, which are waiting to be flushed, newest first. Every change creates a new array instead of
   * modifying this one.
   */
  get frozen(): readonly RefCountedMemtable[] {
    return this.#frozen;
  }

  /** The most recently flushed memtable, which serves as a cache of the newest table data. */
  get lastFlushed(): Memtable | undefined {
    return this.#lastFlushed?.memtable;
  }

  /**
   * Discards the last flushed memtable, which is kept as a read cache. Call this when keys that it may hold are dropped
   * from the tables.
   */
  releaseLastFlushed(): void {
    if (this.#lastFlushed !== undefined) this.#retire(this.#lastFlushed);
    this.#lastFlushed = undefined;
  }

  get heldBytes(): number {
    let bytes = this.#active.memtable.heldBytes + (this.#lastFlushed?.memtable.heldBytes ?? 0);
    for (const { memtable } of this.#frozen) bytes += memtable.heldBytes;
    return bytes;
  }

  /** Size of the entries that have not been flushed yet. */
  get usedBytes(): number {
    return this.#active.memtable.usedBytes + this.#frozenBytes;
  }

  /** The size of the largest entry that has not been flushed yet, or 0 if none exceeds 512 KiB. */
  get largestBytes(): number {
    return Math.max(this.#active.memtable.arena.largestBytes, this.#frozenLargestBytes);
  }

  /** Freezes the active memtable and replaces it with a new one. */
  freeze(at: EngineStateAtMemtableFreeze): RefCountedMemtable {
    const held = this.#active;
    // Stay within the memory budget, which allows three memtables. If a frozen memtable already exists, there will now
    // be two frozen ones and a new active one. That leaves no room for the last flushed memtable, which was kept as a
    // read cache, so discard it.
    if (this.#frozen.length > 0) this.releaseLastFlushed();
    held.frozenAt = at;
    this.#setFrozen([held, ...this.#frozen]);
    this.#frozenBytes += held.memtable.usedBytes;
    this.#active = this.#fresh();
    return held;
  }

  /**
   * Removes the oldest frozen memtable, `held`, from the frozen list after it has been flushed. It is normally kept as
   * a read cache.
   */
  flushed(held: RefCountedMemtable, rank: number): void {
    held.rank = rank;
    assert(this.#frozen.at(-1) === held, 'memtables must be flushed oldest first');
    this.#setFrozen(this.#frozen.slice(0, -1));
    this.#frozenBytes -= held.memtable.usedBytes;
    // Flushing an empty memtable changes no data, so the previously flushed memtable remains valid as a read cache.
    if (held.memtable.count === 0) return held.retire();
    this.releaseLastFlushed();
    if (this.#frozen.length < 2) this.#lastFlushed = held;
    else this.#retire(held);
  }

  #setFrozen(frozen: readonly RefCountedMemtable[]): void {
    this.#frozen = frozen;
    this.#frozenLargestBytes = Math.max(0, ...frozen.map(({ memtable }) => memtable.arena.largestBytes));
  }

  #retire(held: RefCountedMemtable): void {
    this.releases.count += 1;
    held.retire();
  }

  #fresh(): RefCountedMemtable {
    return new RefCountedMemtable(new Memtable(this.#hashKey0, this.#hashKey1, this.#pool));
  }
}
