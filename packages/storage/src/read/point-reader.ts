/**
 * Runs point reads (`lookup.ts`). A missing block is read synchronously if the disk is fast and the current event-loop
 * turn has read budget left. Otherwise the caller must `load` the key and retry. Records found in tables are added to
 * the record cache.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import { copyToSlab } from '@torc/base/slab';
import type { BlockRequest, Cursor } from '../cursor.ts';
import type { EngineParts } from '../engine-parts.ts';
import type { EngineKey } from '../key.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../sstable/block-source.ts';
import { fitsOneTurn } from './block-store.ts';
import { LOOKUP_KEY_ABSENT, LOOKUP_KEY_FOUND, LOOKUP_NEEDS_DISK_READ, LookupProgress } from './lookup.ts';
import { NEEDS_DISK_ERROR } from './needs-disk.ts';
import type { ReadTrace } from './read-trace.ts';
import { RECORD_FROM_FLUSHED_MEMTABLE, RECORD_FROM_TABLES, type RecordView } from './record-view.ts';

/** Number of keys that one `load` reads concurrently. */
const CONCURRENT_KEYS = 16;

export class PointReader {
  readonly #parts: EngineParts;
  readonly #clock: Clock;
  readonly #isClosed: () => boolean;
  readonly #readsDamageAsAbsent: boolean;
  /** Whether reads may block the event loop even after the current turn's read budget is used up. */
  #blocking = false;
  /**
   * A block source that reads uncached blocks from disk synchronously, as long as the current event-loop turn's budget
   * for disk reads allows. With it, a lookup can continue past a missing block instead of returning to its caller and
   * starting over.
   */
  readonly #loading: BlockSource = {
    peek: (owner, handle) => this.#parts.blocks.peek(owner, handle) ?? this.#loadForLookup(owner, handle),
  };
  /** The block that the current lookup loaded most recently. */
  #loaded: Uint8Array | undefined;

  constructor(parts: EngineParts, clock: Clock, isClosed: () => boolean) {
    this.#parts = parts;
    this.#clock = clock;
    this.#isClosed = isClosed;
    this.#readsDamageAsAbsent = parts.probe.planted('damage-read-as-absent');
  }

  /** Implements `Engine.read`. */
  read(key: EngineKey, view: RecordView): boolean {
    const found = this.readForWrite(key, view);
    if (view.from >= RECORD_FROM_TABLES) this.#cacheRecord(key, view);
    return found;
  }

  /** Implements `Engine.readForWrite`. */
  readForWrite(key: EngineKey, view: RecordView): boolean {
    return this.#readsDamageAsAbsent ? this.#readDamageAsAbsent(key, view) : this.#find(key, view);
  }

  /** Planted bug: reports a damaged key as absent. */
  #readDamageAsAbsent(key: EngineKey, view: RecordView): boolean {
    try {
      return this.withLoaded(() => this.#find(key, view));
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      view.clear();
      return false;
    }
  }

  #find(key: EngineKey, view: RecordView): boolean {
    const code = this.#parts.lookup.peek(key, view, undefined, this.#loading);
    if (this.#loaded !== undefined) this.#copyOutOfLoaded(view);
    if (code === LOOKUP_NEEDS_DISK_READ) throw NEEDS_DISK_ERROR;
    if (view.from >= RECORD_FROM_FLUSHED_MEMTABLE) {
      const { dropping } = this.#parts;
      if (dropping.any && !this.#blocking && dropping.has(key)) throw NEEDS_DISK_ERROR;
    }
    return code === LOOKUP_KEY_FOUND;
  }

  #loadForLookup(owner: TableIdentity, handle: BlockHandle): Uint8Array | undefined {
    const { blocks } = this.#parts;
    if (!this.#blocking && !blocks.mayBlockFor(handle)) return undefined;
    this.#parts.lookup.diskReads += 1;
    this.#loaded = blocks.loadForLookup(owner, handle);
    return this.#loaded;
  }

  /**
   * If `view` points into the most recently loaded block, copies the record out of that block's buffer. The buffer is
   * reused for the next disk read. Without the copy, passing the record to a write could corrupt it, because a write
   * may also read from disk. A large block has a buffer of its own.
   */
  #copyOutOfLoaded(view: RecordView): void {
    if (view.bytes === this.#loaded && view.bytes.length <= LARGE_BUFFER_BYTES) {
      view.bytes = copyToSlab(view.bytes, view.start, view.end);
      view.start = 0;
      view.end = view.bytes.length;
    }
    this.#loaded = undefined;
  }

  /**
   * Loads the blocks that are needed to read these keys. If the disk is fast, the blocks are read synchronously, spread
   * over several event-loop turns. Otherwise they are read on the thread pool.
   *
   * `ahead` returns the keys that the caller will read next. Their blocks are prefetched only when the thread pool is
   * used, because only there do reads run in parallel.
   */
  async load(keys: readonly EngineKey[], view: RecordView, ahead?: () => readonly EngineKey[]): Promise<void> {
    const { dropping } = this.#parts;
    // If a key range that contains any of these keys is being dropped, wait for the drop to finish before loading
    // blocks. Loading first would not work: loaded blocks stay pinned for only one event-loop turn, and the wait can
    // take several.
    do {
      await dropping.settle(keys);
      await this.#load(keys, view, ahead);
    } while (dropping.hasAny(keys));
  }

  async #load(keys: readonly EngineKey[], view: RecordView, ahead?: () => readonly EngineKey[]): Promise<void> {
    const { blocks } = this.#parts;
    const held: BlockRequest[] = [];
    try {
      const more = ahead === undefined || blocks.readsInline ? [] : ahead();
      // Whether each block must be read into its own buffer instead of a reused one. That is necessary when several
      // keys are loaded, because one key's block may have to be kept until a later event-loop turn while the other keys
      // load.
      const own = keys.length + more.length > 1;
      for (let at = 0; at < keys.length; at += CONCURRENT_KEYS) {
        const some = keys.slice(at, at + CONCURRENT_KEYS).map((key) => this.#loadKey(key, view, held, own));
        const hints = at === 0 ? more.map((key) => this.#prefetchKey(key, view, held)) : [];
        // Let all reads finish before `Promise.all` throws any error. Throwing runs the `finally` clause, which unpins
        // the blocks, and that must not happen while reads are still in progress.
        await Promise.allSettled([...some, ...hints]);
        await Promise.all([...some, ...hints]);
      }
    } finally {
      blocks.unpinLater(held);
    }
  }

  async #loadKey(key: EngineKey, view: RecordView, held: BlockRequest[], own: boolean): Promise<void> {
    if (!(await this.#loadInline(key, view, held, own))) await this.#loadOnThePool(key, view, held);
  }

  /** Prefetches a key. Errors are ignored, because the real read will hit them again. */
  async #prefetchKey(key: EngineKey, view: RecordView, held: BlockRequest[]): Promise<void> {
    try {
      await this.#loadOnThePool(key, view, held);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError || error instanceof Refusal)) throw error;
    }
  }

  /**
   * Waits for an event-loop turn whose budget for disk reads is not used up, and then loads the key's blocks
   * synchronously. Resolves to `false` if the caller must use the thread pool instead.
   */
  #loadInline(key: EngineKey, view: RecordView, held: BlockRequest[], own: boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#parts.blocks.readSoon((isInline) => {
        try {
          const isLoaded = isInline && this.#fetch(key, view, held, own);
          resolve(isLoaded);
        } catch (error) {
          if (!(error instanceof Error)) throw error;
          reject(error);
        }
      });
    });
  }

  #fetch(key: EngineKey, view: RecordView, held: BlockRequest[], own: boolean): boolean {
    const { lookup, blocks } = this.#parts;
    this.#requireOpen();
    const progress = new LookupProgress();
    while (lookup.peekAgain(key, view, progress) === LOOKUP_NEEDS_DISK_READ) {
      const want = lookup.wants as BlockRequest;
      if (!fitsOneTurn(want.handle)) {
        // Unpin the blocks from `loadNow`: they become invalid when this turn ends, before the load finishes.
        if (!own) blocks.unpinLater(held.splice(0));
        return false;
      }
      lookup.diskReads += 1;
      blocks.pin(want, own ? blocks.loadOwned(want) : blocks.loadNow(want));
      held.push(want);
    }
    if (view.from >= RECORD_FROM_TABLES) this.#cacheRecord(key, view);
    return true;
  }

  async #loadOnThePool(key: EngineKey, view: RecordView, held: BlockRequest[]): Promise<void> {
    const { versionSet, lookup, blocks } = this.#parts;
    const progress = new LookupProgress();
    for (;;) {
      this.#requireOpen();
      if (lookup.peekAgain(key, view, progress) !== LOOKUP_NEEDS_DISK_READ) break;
      const want = lookup.wants as BlockRequest;
      lookup.diskReads += 1;
      // Pin the current set of tables, so that the table stays open during the read.
      const version = versionSet.current;
      version.pin();
      try {
        blocks.pin(want, await blocks.loadLater(want));
        held.push(want);
      } finally {
        version.unpin();
      }
    }
    if (view.from >= RECORD_FROM_TABLES) this.#cacheRecord(key, view);
  }

  /** Implements `Engine.provide`. */
  async provide(cursor: Pick<Cursor, 'wants' | 'provide'>): Promise<void> {
    this.#requireOpen();
    const { blocks } = this.#parts;
    const want = cursor.wants;
    if (want === undefined) return new Promise((resolve) => this.#clock.onTurnEnd(resolve));
    cursor.provide(blocks.mayBlockFor(want.handle) ? blocks.loadOwned(want) : await blocks.loadLater(want));
  }

  /** Implements `Engine.withLoaded`. */
  withLoaded<T>(work: () => T): T {
    const before = this.#blocking;
    this.#blocking = true;
    try {
      return work();
    } finally {
      this.#blocking = before;
    }
  }

  /** Implements `Engine.explain`. */
  explain(key: EngineKey, view: RecordView, trace: ReadTrace): boolean {
    const { lookup, blocks } = this.#parts;
    const code = lookup.peek(key, view, trace);
    let beganMs = this.#clock.monotonicMs();
    const retry = ({ owner, handle }: BlockRequest): number => {
      trace.block(owner.number, handle.offset, handle.storedBytes, 'disk', this.#clock.monotonicMs() - beganMs);
      beganMs = this.#clock.monotonicMs();
      return lookup.peek(key, view, trace);
    };
    return (code === LOOKUP_NEEDS_DISK_READ ? blocks.loadUntilAnswered(lookup, retry) : code) !== LOOKUP_KEY_ABSENT;
  }

  #requireOpen(): void {
    if (this.#isClosed()) throw new Refusal('stopped', 'the node is closing');
  }

  #cacheRecord(key: EngineKey, view: RecordView): void {
    this.#parts.records.put(key, key.hash, view.bytes, view.start, view.end);
  }
}
