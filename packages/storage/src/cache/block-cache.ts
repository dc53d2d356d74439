/**
 * Caches verified, decompressed table blocks by table number and offset. `put` copies a block into the cache's own
 * memory, which is reused after eviction (`block-buffer-pool.ts`).
 *
 * Invariants:
 * 1. Between calls, `bytes` never exceeds the limit. `bytes` includes each block's buffer, a fixed overhead per block,
 *    and spare buffers awaiting reuse.
 * 2. A block returned by `get` or `put` stays valid until the end of the event-loop turn, even if it is evicted.
 *    Callers must not modify it.
 * 3. `get` does not allocate.
 * 4. The blocks of a deleted table are removed gradually. A few hundred are removed immediately, and then one with each
 *    insertion. They are always evicted before any block of a live table.
 *
 * The reason for invariant 4 is that a compaction makes tens of thousands of blocks obsolete. Freeing them at once
 * would stall the event loop for 10 to 40 ms, and the next garbage collection would stall it for as long again.
 */
import { copyBytes } from '@torc/base/bytes';
import { BlockBufferPool, bufferSizeForBlock } from './block-buffer-pool.ts';
import { BlockCacheSlots } from './block-cache-slots.ts';
import { ShardedHashIndex } from './sharded-hash-index.ts';
import { SegmentedLru } from './segmented-lru.ts';

/** Memory per cached block beyond its data: the view, the buffer object, the slot and the index entry. */
export const BLOCK_OVERHEAD_BYTES = 384;

/** Blocks larger than this fraction of the limit are not cached, because they would evict too many others. */
const MAX_BLOCK_SHARE = 1 / 8;

/**
 * Bounds on the fraction of the cache's memory that is reserved for spare buffers, which hold no cached block. An
 * evicted block's buffer stays spare at least until the end of the event-loop turn, so a higher eviction rate needs a
 * larger reserve. The reserve grows immediately when needed. Every `SPARE_TURNS` turns, it is reset to the most that
 * any one of those turns needed.
 */
const MIN_SPARE_SHARE = 1 / 16;
const MAX_SPARE_SHARE = 1 / 3;
const SPARE_TURNS = 256;

/** Maximum number of blocks that `dropTable` removes per event-loop turn. */
export const MAX_BLOCKS_FREED_PER_LOOP_TURN = 512;

/**
 * The cache remembers the blocks that its admission policy (`admits`) recently rejected. That history has one entry per
 * this many bytes of cache capacity, which is about one entry per cached block.
 */
const BYTES_PER_REFUSAL = 4096;

const TWO_32 = 4294967296;

export interface BlockCacheOptions {
  /** Overwrites buffers before reuse, so that tests detect a block that is used after its event-loop turn. */
  readonly poison?: boolean;
}

export class BlockCache {
  hits = 0;
  misses = 0;
  /** Number of blocks evicted to make space, excluding those of dropped tables. */
  evictions = 0;
  readonly #index = new ShardedHashIndex();
  readonly #slots = new BlockCacheSlots();
  readonly #memory: BlockBufferPool;
  readonly #eviction = new SegmentedLru();
  /** Numbers of the deleted tables that may still have blocks in the cache. */
  readonly #dropped: number[] = [];
  /** Direct-mapped table of the hashes of blocks that `admits` recently rejected. */
  #refused = new Uint32Array(0);
  #removalsLeft = MAX_BLOCKS_FREED_PER_LOOP_TURN;
  #limitBytes = 0;
  /** Maximum bytes of cached blocks. The rest of the cache's memory limit is reserved for spare buffers. */
  #blockLimit = 0;
  #spareLimit = 0;
  /**
   * The most bytes of spare buffers that a single event-loop turn has needed in the current period of `SPARE_TURNS`
   * turns.
   */
  #largestTurnBytes = 0;
  #turns = 0;
  #blockBytes = 0;
  #count = 0;

  constructor(limitBytes: number, parts: BlockCacheOptions = {}) {
    this.#memory = new BlockBufferPool(parts.poison ?? false, (slot) => this.#evict(slot));
    this.resize(limitBytes);
  }

  get limitBytes(): number {
    return this.#limitBytes;
  }

  get bytes(): number {
    return this.#blockBytes + this.#memory.bytes;
  }

  get count(): number {
    return this.#count;
  }

  /** Returns the cached block, or undefined. The caller must not modify it. */
  get(tableNumber: number, offset: number): Uint8Array | undefined {
    const hash = blockHash(tableNumber, offset);
    const slot = this.#slotOf(hash, tableNumber, offset);
    if (slot < 0) {
      this.misses += 1;
      return undefined;
    }
    this.hits += 1;
    this.#eviction.hit(slot);
    return this.#slots.blockAt(slot);
  }

  /**
   * Admission policy: whether to cache a block that a lookup has read. A block is admitted if it evicts no live block
   * or was also requested recently. Most cold blocks are read only once, and would each cost a copy and an eviction.
   */
  admits(tableNumber: number, offset: number, length: number): boolean {
    if (this.#dropped.length > 0 || this.#blockBytes + chargeFor(length) <= this.#blockLimit) return true;
    const places = 1 << (31 - Math.clz32(Math.max(1, this.#limitBytes / BYTES_PER_REFUSAL)));
    if (this.#refused.length !== places) this.#refused = new Uint32Array(places);
    const hash = blockHash(tableNumber, offset);
    const at = hash & (places - 1);
    if (this.#refused[at] === hash) return true;
    this.#refused[at] = hash;
    return false;
  }

  /**
   * Caches a copy of the block in `[start, end)` and returns the copy, or undefined if it cannot be cached. Any
   * previous block with the same table and offset is removed in either case.
   */
  put(
    tableNumber: number,
    offset: number,
    bytes: Uint8Array,
    start = 0,
    end: number = bytes.length,
  ): Uint8Array | undefined {
    const hash = blockHash(tableNumber, offset);
    const present = this.#slotOf(hash, tableNumber, offset);
    if (present >= 0) this.#remove(present);
    const charge = chargeFor(end - start);
    if (charge > this.#limitBytes * MAX_BLOCK_SHARE) return undefined;
    // Take the new block's buffer from the pool first, and evict other blocks afterwards. Taking a buffer frees space
    // in the pool, which can then hold the buffers of the evicted blocks.
    const block = this.#memory.take(end - start);
    copyBytes(bytes, start, end, block, 0);
    this.#dropOne();
    this.#evictTo(this.#blockLimit - charge);
    if (this.#memory.isSlabReleased(block)) return undefined;
    this.#add(hash, tableNumber, offset, block);
    return block;
  }

  /** Releases the blocks of a table that will not be read again. */
  dropTable(tableNumber: number): void {
    if (this.#slots.firstOf(tableNumber) < 0) return;
    this.#dropped.push(tableNumber);
    while (this.#removalsLeft > 0 && this.#dropOne()) this.#removalsLeft -= 1;
  }

  resize(limitBytes: number): void {
    this.#limitBytes = limitBytes;
    this.#splitLimit(this.#largestTurnBytes);
    this.#index.shrink();
  }

  /** Call at the end of an event-loop turn. Invalidates the blocks that `get` and `put` have returned. */
  turnEnded(): void {
    const leftBytes = this.#memory.turnEnded();
    this.#removalsLeft = MAX_BLOCKS_FREED_PER_LOOP_TURN;
    this.#largestTurnBytes = Math.max(this.#largestTurnBytes, leftBytes);
    this.#turns += 1;
    if (leftBytes > this.#spareLimit) this.#splitLimit(leftBytes);
    if (this.#turns < SPARE_TURNS) return;
    this.#splitLimit(this.#largestTurnBytes);
    this.#largestTurnBytes = 0;
    this.#turns = 0;
  }

  /**
   * Divides the cache's memory limit: about `spareBytes` for unused buffers awaiting reuse, and the rest for cached
   * blocks.
   */
  #splitLimit(spareBytes: number): void {
    const min = Math.floor(this.#limitBytes * MIN_SPARE_SHARE);
    const max = Math.floor(this.#limitBytes * MAX_SPARE_SHARE);
    this.#spareLimit = Math.min(Math.max(spareBytes, min), max);
    this.#blockLimit = this.#limitBytes - this.#spareLimit;
    this.#memory.resize(this.#spareLimit);
    this.#eviction.resize(this.#blockLimit);
    this.#evictTo(this.#blockLimit);
  }

  #slotOf(hash: number, tableNumber: number, offset: number): number {
    const table = this.#index.tableOf(hash);
    for (let at = table.first(hash); ; at = table.next(at)) {
      const ref = table.refAt(at);
      if (ref === 0) return -1;
      if (table.hashAt(at) === hash && this.#slots.holds(ref - 1, tableNumber, offset)) return ref - 1;
    }
  }

  #add(hash: number, tableNumber: number, offset: number, block: Uint8Array): void {
    if (this.#slots.isFull) {
      this.#slots.grow();
      this.#eviction.growTo(this.#slots.capacity);
    }
    const slot = this.#slots.add(tableNumber, offset, block);
    this.#index.insert(hash, slot + 1);
    this.#memory.setSlot(block, slot);
    const charge = chargeFor(block.length);
    this.#eviction.add(slot, charge);
    this.#blockBytes += charge;
    this.#count += 1;
  }

  #remove(slot: number): void {
    const hash = blockHash(this.#slots.tableNumberOf(slot), this.#slots.offsetOf(slot));
    this.#index.tableOf(hash).remove(this.#index.slotOf(hash, slot + 1));
    this.#eviction.remove(slot);
    const block = this.#slots.blockAt(slot);
    this.#blockBytes -= chargeFor(block.length);
    this.#count -= 1;
    this.#slots.remove(slot);
    this.#memory.retire(block);
  }

  /** Removes one block of a dropped table. Returns false if there is none. */
  #dropOne(): boolean {
    for (let table = this.#dropped.at(-1); table !== undefined; table = this.#dropped.at(-1)) {
      const slot = this.#slots.firstOf(table);
      if (slot >= 0) {
        this.#remove(slot);
        return true;
      }
      this.#dropped.pop();
    }
    return false;
  }

  #evictTo(bytes: number): void {
    while (this.#blockBytes > bytes) {
      if (this.#dropOne()) continue;
      const victim = this.#eviction.victim();
      if (victim < 0) return;
      this.#evict(victim);
    }
  }

  #evict(slot: number): void {
    this.#remove(slot);
    this.evictions += 1;
  }
}

/**
 * Hashes a block's table number and offset. The offsets within one table differ in only a few bits, so the result is
 * mixed with the MurmurHash3 finalizer.
 */
export function blockHash(tableNumber: number, offset: number): number {
  let h = Math.imul(tableNumber, 0x9e3779b1) ^ Math.imul((offset / TWO_32) >>> 0, 0xc2b2ae3d) ^ (offset >>> 0);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

function chargeFor(length: number): number {
  return bufferSizeForBlock(length) + BLOCK_OVERHEAD_BYTES;
}
