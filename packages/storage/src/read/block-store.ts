/**
 * Provides SSTable blocks from the cache or the disk. While the disk is fast, reads run synchronously on the event
 * loop. Otherwise they run on the thread pool, as does a lookup of a very large block if its caller can wait.
 *
 * In both modes, the work of reading and decompressing blocks in one event-loop turn is bounded:
 * - Synchronous reads have a budget per turn. Reads beyond the budget are deferred to later turns (`readSoon`), which
 *   is several times cheaper than sending them to the thread pool. A large block also uses the next turn's budget,
 *   because the reads that are resumed at the end of a turn would otherwise follow it directly.
 * - The number of concurrent reads on the thread pool is limited.
 *
 * A loaded block is pinned in memory until its reader has used it (`pin`, `unpin`). The reader can therefore make
 * progress even if the cache has no space for the block.
 */
import { DamageError } from '@torc/base/errors';
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import type { Clock } from '@torc/base/ports/clock';
import type { Compressor } from '@torc/base/ports/compressor';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { BlockCache } from '../cache/block-cache.ts';
import {
  BlockReadBuffers,
  readBlockInto,
  readBlockAsync,
  readBlockSync,
  type TypedBlockHandle,
} from '../sstable/block-io.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../sstable/block-source.ts';
import { isStubEnoughForListing } from '../sstable/block-stub.ts';
import { BLOCK_TYPE_DATA } from '../sstable/table-format.ts';
import type { Table } from '../sstable/table.ts';
import { InlineIoPolicy } from '../inline-io-policy.ts';
import { type BlockRequest, CURSOR_NEEDS_DISK_READ } from '../cursor.ts';

export interface BlockStorePorts {
  readonly clock: Clock;
  readonly compressor: Compressor;
  readonly probe: TestInstrumentationProbe;
}

/**
 * Disk reads run synchronously on the event loop while their latency percentiles are below these limits, in ms. The
 * page cache and fast disks meet the p90 limit, and slow disks do not.
 */
const FAST_READ_MS = { p90: 0.2, p99: 10 };

/** Time and block budget for inline reads per event-loop turn. Further reads wait for a later turn. */
const TURN_READ_MS = 3;
const TURN_BLOCKS = 128;

/**
 * Maximum number of concurrent block reads on the thread pool. The limit bounds the work in one event-loop turn: many
 * reads may complete in the same turn, and each block is then decompressed on the event loop. A large block
 * counts as one read for each `POOL_READ_BYTES`.
 */
const MAX_POOL_READS = 16;
const POOL_READ_BYTES: number = 512 * 1024;

/** Lookups read blocks above this size on the thread pool, because checksumming one at once stalls the event loop. */
const MAX_INLINE_BLOCK_BYTES: number = 4 * 1024 * 1024;

const RENEWED_ENTRIES = 1024;

/**
 * A callback that waits to read from the disk. It is called once, with `true` if it may read synchronously now, or
 * `false` if it must use the thread pool.
 */
export type DeferredDiskReadCallback = (isInline: boolean) => void;

export class BlockStore implements BlockSource {
  readonly pace: InlineIoPolicy = new InlineIoPolicy(FAST_READ_MS);
  /** Called whenever a read finds a damaged block, before the read fails. */
  onDamage: ((error: DamageError) => void) | undefined;
  /** Called before a block is read on the event loop, with its size on disk. */
  beforeRead: ((storedBytes: number) => void) | undefined;
  /**
   * A block source for large one-pass scans. It reads missing blocks synchronously, until the current event-loop turn's
   * budget for disk reads is used up. It reads them into a reused buffer and does not cache them, so a scan neither
   * evicts cached blocks nor creates garbage. A returned block is valid only until the next read.
   */
  readonly uncached: BlockSource = {
    peek: (owner, handle) =>
      this.peek(owner, handle) ?? (this.mayBlockFor(handle) ? this.#readInto(owner, handle) : undefined),
  };
  /** A block source for listing keys. Its readers may use only the header of a record that has no siblings. */
  readonly keysOnly: BlockSource = {
    acceptsStub: isStubEnoughForListing,
    peek: (owner, handle) => this.peek(owner, handle),
  };
  diskReads = 0;
  diskBytes = 0;
  readonly #ports: BlockStorePorts;
  readonly #cache: BlockCache;
  readonly #buffers = new BlockReadBuffers();
  #pinned = new Map<string, { readonly block: Uint8Array; holders: number }>();
  /** Blocks to unpin at the end of the event-loop turn. */
  readonly #toUnpin: BlockRequest[] = [];
  /** The last large block that a lookup has read in this event-loop turn. It is pinned. */
  #largeBlock: BlockRequest | undefined;
  #loading = new Map<string, Promise<Uint8Array>>();
  readonly #turnEnded = (): void => {
    // Never skip the reads of two turns in a row, or repeated blocking reads would starve the queued ones.
    this.#isPausing = this.#hasReadLargeBlock && !this.#isPausing;
    this.#hasReadLargeBlock = false;
    this.#turnMs = 0;
    this.#turnBlocks = this.#isPausing ? TURN_BLOCKS : 0;
    // Unpin the blocks that are no longer needed. This must happen before `#cache.turnEnded()`, which lets the cache
    // reuse memory that a pinned block may still point into.
    for (const want of this.#toUnpin.splice(0)) this.unpin(want);
    this.#unpinLargeBlock();
    this.#pinned = renewed(this.#pinned);
    this.#loading = renewed(this.#loading);
    this.#cache.turnEnded();
    this.#buffers.releaseLarge();
    this.#isWatchingTurn = false;
    // Resume the reads that were deferred for lack of read budget. Do so in a microtask, so that the remaining
    // end-of-turn callbacks run first. Those callbacks could otherwise invalidate the newly loaded blocks.
    if (this.#isPausing) this.#watchTurn();
    else if (this.#readers.length > 0) void Promise.resolve().then(this.#serve);
  };
  #isWatchingTurn = false;
  #turnMs = 0;
  #turnBlocks = 0;
  #hasReadLargeBlock = false;
  /** Whether this turn has no read budget, because the previous one has read a large block. */
  #isPausing = false;
  /** Readers waiting for an event-loop turn with read budget left. There is at most one per pending load. */
  #readers: DeferredDiskReadCallback[] = [];
  readonly #serve = (): void => this.#serveReaders();
  #poolReads = 0;
  /** Reads waiting for a free slot on the thread pool. */
  readonly #poolWaits: { readonly slots: number; readonly start: () => void }[] = [];

  constructor(ports: BlockStorePorts, cache: BlockCache) {
    this.#ports = ports;
    this.#cache = cache;
  }

  peek(owner: TableIdentity, handle: BlockHandle): Uint8Array | undefined {
    const block = this.#cache.get(owner.number, handle.offset);
    if (block !== undefined || this.#pinned.size === 0) return block;
    return this.#pinned.get(nameOf(owner, handle))?.block;
  }

  /**
   * Whether a block may be read synchronously now. That requires a fast disk, and read budget left in this event-loop
   * turn.
   */
  get mayBlock(): boolean {
    return this.readsInline && this.#turnHasBudget();
  }

  mayBlockFor(handle: BlockHandle): boolean {
    return fitsOneTurn(handle) && this.mayBlock;
  }

  #turnHasBudget(): boolean {
    if (this.#turnMs >= TURN_READ_MS || this.#turnBlocks >= TURN_BLOCKS) return false;
    return !this.#ports.probe.cruel('turn-has-no-room-for-reads');
  }

  /**
   * Whether disk reads are currently fast enough to run synchronously on the event loop instead of on the thread pool.
   */
  get readsInline(): boolean {
    return this.pace.isInline && !this.#ports.probe.cruel('read-on-the-pool');
  }

  /**
   * Calls `read` when it may load one key's blocks synchronously: now if this event-loop turn has read budget left,
   * otherwise in a later turn, in FIFO order. The first reader of each turn may exceed the budget, so no reader
   * starves.
   */
  readSoon(read: DeferredDiskReadCallback): void {
    if (!this.readsInline) return read(false);
    if (this.#readers.length === 0 && this.#turnHasBudget()) return read(true);
    this.#ports.probe.reached('read-in-a-later-turn');
    this.#readers.push(read);
    this.#watchTurn();
  }

  #serveReaders(): void {
    const readers = this.#readers;
    let served = 0;
    // Serve only the readers that are already waiting. A reader that calls `readSoon` again from its callback goes to
    // the back of the queue.
    this.#readers = [];
    while (served < readers.length && (served === 0 || this.#turnHasBudget())) {
      const read = readers[served] as DeferredDiskReadCallback;
      served += 1;
      read(this.readsInline);
    }
    this.#readers = [...readers.slice(served), ...this.#readers];
    if (this.#readers.length > 0) this.#watchTurn();
  }

  /** Reads a block synchronously and caches it. The result is valid until the end of the event-loop turn. */
  loadNow(want: BlockRequest): Uint8Array {
    const { owner, handle } = want;
    const block = this.#readInto(owner, handle);
    const cached = this.keep(owner, handle, block);
    if (cached !== undefined || block.length <= LARGE_BUFFER_BYTES) return cached ?? block.slice();
    // A large block has a buffer of its own, whether it was compressed or not.
    this.#buffers.keepLarge();
    return block;
  }

  #readInto(owner: TableIdentity, handle: BlockHandle): Uint8Array {
    this.beforeRead?.(handle.storedBytes);
    const began = this.#ports.clock.monotonicMs();
    try {
      const block = readBlockInto(this.#buffers, fileOf(owner), owner, handle, this.#ports.compressor);
      this.#measure(began, handle);
      return block;
    } catch (error) {
      if (error instanceof DamageError) this.onDamage?.(error);
      throw error;
    }
  }

  /**
   * Reads a block synchronously for a point lookup. Filters and indexes are always cached, data blocks only if the
   * cache admits them. The result is valid until the next read, or if it is large, until the end of the turn.
   */
  loadForLookup(owner: TableIdentity, handle: TypedBlockHandle): Uint8Array {
    (owner as Table).requireInside(handle);
    const block = this.#readInto(owner, handle);
    const isKept = handle.type !== BLOCK_TYPE_DATA || this.#cache.admits(owner.number, handle.offset, block.length);
    if (isKept) this.keep(owner, handle, block);
    else this.#count(handle);
    if (block.length > LARGE_BUFFER_BYTES) this.#pinLargeBlock({ owner, handle: { ...handle } }, block);
    return block;
  }

  /**
   * Pins a block until the turn ends or the next large block is read. A command that changes a large record reads it at
   * least twice, and the cache is usually too small for it.
   */
  #pinLargeBlock(want: BlockRequest, block: Uint8Array): void {
    this.#unpinLargeBlock();
    this.#buffers.keepLarge();
    this.pin(want, block);
    this.#largeBlock = want;
  }

  #unpinLargeBlock(): void {
    if (this.#largeBlock !== undefined) this.unpin(this.#largeBlock);
    this.#largeBlock = undefined;
  }

  /**
   * Completes a lookup synchronously: loads the block that it needs, calls `retry`, and repeats until no block is
   * missing. The loaded blocks stay pinned until the lookup ends. Otherwise a full cache could evict one of them to
   * load the next.
   */
  loadUntilAnswered(
    lookup: { readonly wants: BlockRequest | undefined },
    retry: (loaded: BlockRequest) => number,
  ): number {
    const want = lookup.wants as BlockRequest;
    this.pin(want, this.loadNow(want));
    try {
      const code = retry(want);
      return code === CURSOR_NEEDS_DISK_READ ? this.loadUntilAnswered(lookup, retry) : code;
    } finally {
      this.unpin(want);
    }
  }

  /**
   * Reads a block synchronously and caches it. Unlike the result of `loadNow`, the returned block stays valid after the
   * current event-loop turn.
   */
  loadOwned({ owner, handle }: BlockRequest): Uint8Array {
    this.beforeRead?.(handle.storedBytes);
    const began = this.#ports.clock.monotonicMs();
    try {
      const block = readBlockSync(fileOf(owner), owner, handle, this.#ports.compressor);
      this.#measure(began, handle);
      this.keep(owner, handle, block);
      return block;
    } catch (error) {
      if (error instanceof DamageError) this.onDamage?.(error);
      throw error;
    }
  }

  #measure(began: number, { storedBytes }: BlockHandle): void {
    const elapsedMs = this.#ports.clock.monotonicMs() - began;
    this.pace.observe(elapsedMs);
    this.#turnMs += elapsedMs;
    this.#turnBlocks += 1;
    if (storedBytes > LARGE_BUFFER_BYTES) this.#hasReadLargeBlock = true;
    this.#watchTurn();
  }

  /** Reads a block on the thread pool. Concurrent requests for the same block share one read. */
  loadLater({ owner, handle }: BlockRequest): Promise<Uint8Array> {
    const name = nameOf(owner, handle);
    const loading = this.#loading.get(name);
    if (loading !== undefined) return loading;
    this.#ports.probe.reached('read-on-the-pool');
    const load = this.#readOnThePool(owner, handle).finally(() => this.#loading.delete(name));
    this.#loading.set(name, load);
    return load;
  }

  async #readOnThePool(owner: TableIdentity, handle: BlockHandle): Promise<Uint8Array> {
    const slots = Math.min(Math.ceil(handle.storedBytes / POOL_READ_BYTES), MAX_POOL_READS / 2);
    if (this.#poolReads < MAX_POOL_READS) this.#poolReads += slots;
    else await new Promise<void>((start) => this.#poolWaits.push({ slots, start }));
    try {
      const block = await readBlockAsync(fileOf(owner), owner, handle, this.#ports.compressor);
      this.keep(owner, handle, block);
      return block;
    } catch (error) {
      if (error instanceof DamageError) this.onDamage?.(error);
      throw error;
    } finally {
      this.#poolReads -= slots;
      this.#startPoolReads();
    }
  }

  #startPoolReads(): void {
    while (this.#poolReads < MAX_POOL_READS) {
      const next = this.#poolWaits.shift();
      if (next === undefined) return;
      this.#poolReads += next.slots;
      next.start();
    }
  }

  /** Pins a block until `unpin`, so that `peek` finds it even if the cache evicts it. */
  pin({ owner, handle }: BlockRequest, block: Uint8Array): void {
    const name = nameOf(owner, handle);
    // Only a read on the thread pool can find the block pinned already. Its copy is kept, as it outlasts the turn.
    this.#pinned.set(name, { block, holders: (this.#pinned.get(name)?.holders ?? 0) + 1 });
  }

  unpin({ owner, handle }: BlockRequest): void {
    const name = nameOf(owner, handle);
    const held = this.#pinned.get(name);
    if (held === undefined) return;
    held.holders -= 1;
    if (held.holders === 0) this.#pinned.delete(name);
  }

  /** Unpins the blocks at the end of the event-loop turn, after the reads that waited for them have run. */
  unpinLater(wants: readonly BlockRequest[]): void {
    for (const want of wants) this.#toUnpin.push(want);
    if (wants.length > 0) this.#watchTurn();
  }

  /** Caches a copy of the block and returns the copy, which is valid until the end of the event-loop turn. */
  keep(owner: TableIdentity, handle: BlockHandle, block: Uint8Array): Uint8Array | undefined {
    this.#watchTurn();
    this.#count(handle);
    return this.#cache.put(owner.number, handle.offset, block);
  }

  #count({ storedBytes }: BlockHandle): void {
    this.diskReads += 1;
    this.diskBytes += storedBytes;
  }

  #watchTurn(): void {
    if (this.#isWatchingTurn) return;
    this.#isWatchingTurn = true;
    this.#ports.clock.onTurnEnd(this.#turnEnded);
  }
}

export function fitsOneTurn({ storedBytes }: BlockHandle): boolean {
  return storedBytes <= MAX_INLINE_BLOCK_BYTES;
}

/**
 * Returns a fresh copy of a small map, or the map itself if it is large. The aim is to keep the map in V8's young
 * generation, which avoids full garbage collections.
 *
 * Deleting from a map makes V8 replace the map's internal hash table. If the map is in the old generation, its
 * discarded hash tables are too, and they keep the blocks that they refer to alive. Uncached reads would then cause
 * several full garbage collections per second.
 */
function renewed<V>(map: Map<string, V>): Map<string, V> {
  return map.size <= RENEWED_ENTRIES ? new Map(map) : map;
}

/**
 * Returns a string that identifies a block, for use as a `Map` key. The table number and the block's offset are packed
 * into it, 16 bits per character. They are not formatted as decimals, because V8 allocates such strings in the old
 * generation.
 */
function nameOf({ number }: TableIdentity, { offset }: BlockHandle): string {
  return String.fromCharCode(number, number >>> 16, offset, offset >>> 16, offset / 2 ** 32);
}

/** In an engine, every `TableIdentity` is an open `Table`. */
function fileOf(owner: TableIdentity): Table['file'] {
  return (owner as Table).file;
}
