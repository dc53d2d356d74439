/**
 * A pool that reuses the buffers of cached blocks. Without it, the buffers of evicted blocks would accumulate to
 * several times the cache size. V8 collects them late, because the buffer objects are in its old generation and their
 * contents are outside its heap.
 *
 * An evicted block may still be read during the current event-loop turn, so its buffer becomes reusable only when
 * `turnEnded` is called. That method returns the bytes evicted during the turn, so that the cache can make the pool
 * large enough for them. If the pool is full, a buffer is left to the garbage collector, which is always safe.
 *
 * There are 16 buffer sizes per power of two, so at most a sixteenth of a buffer is wasted. In a large cache, the
 * buffers are slices of larger shared allocations (`BlockSlabs`).
 */
import { assert } from '@torc/base/assert';

const STEPS_BITS = 4;
const SMALLEST_BYTES = 256;
const LARGEST_BYTES = 1 << 30;

/**
 * With the `poison` option, reusable buffers are filled with this byte, to expose code that reads an evicted block
 * after its event-loop turn has ended.
 */
const POISON = 0xdb;

/**
 * Slabs (buffers shared by several blocks) are used only if the cache can hold at least this many. Memory is freed in
 * whole slabs, which is too coarse for a small cache.
 */
const MIN_SLABS = 16;

export const BUFFERS_PER_SLAB = 16;
const NO_SLOT = -1;

export class BlockBufferPool {
  readonly #slabs = new BlockSlabs();
  /** Reusable buffers, by size class. */
  readonly #spare: Uint8Array[][] = [];
  #spareCount = 0;
  /** Buffers evicted in the current event-loop turn, which may still be in use. */
  readonly #waiting: Uint8Array[] = [];
  /**
   * Whether the pool (`#spare` or `#waiting`) may still contain buffers from a released slab. A slab is one large
   * allocation that is divided into several buffers. Buffers from a released slab do not count towards `bytes`.
   */
  #hasReleasedSlab = false;
  #limitBytes = 0;
  #bytes = 0;
  /** Bytes evicted in the current event-loop turn. */
  #evictedBytes = 0;
  /**
   * The buffer size class from which a spare buffer was last released. Releases rotate through the size classes, so
   * that all shrink evenly.
   */
  #droppedAt = 0;
  readonly #poison: boolean;
  readonly #evict: (slot: number) => void;

  /**
   * `evict` must remove the block in the given slot from the cache. `retire` and `resize` call it when they release the
   * slab (shared allocation) that holds the block.
   */
  constructor(poison: boolean, evict: (slot: number) => void) {
    this.#poison = poison;
    this.#evict = evict;
  }

  /** Bytes in buffers that hold no cached block. Never more than the limit. */
  get bytes(): number {
    return this.#bytes;
  }

  resize(limitBytes: number): void {
    this.#limitBytes = limitBytes;
    this.#dropSpares();
    if (this.#bytes > limitBytes) for (const block of this.#waiting.splice(0)) this.#release(block);
    this.#removeReleased();
  }

  /** Returns a buffer of `length` bytes with arbitrary contents. */
  take(length: number): Uint8Array {
    const sizeBytes = bufferSizeForBlock(length);
    const spares = (this.#spare[sizeIndex(sizeBytes)] ??= []);
    for (;;) {
      if (spares.length === 0) this.#addSlab(spares, sizeBytes);
      const spare = spares.pop();
      if (spare === undefined) return new Uint8Array(new ArrayBuffer(sizeBytes), 0, length);
      this.#spareCount -= 1;
      const slab = this.#slabs.of(spare, sizeBytes);
      if (slab === 'gone') continue;
      if (slab !== 'own') slab.idle -= 1;
      this.#bytes -= sizeBytes;
      return spare.length === length ? spare : new Uint8Array(spare.buffer, spare.byteOffset, length);
    }
  }

  /**
   * Whether the slab (shared allocation) that holds this buffer has been released since `take` returned the buffer. If
   * so, the block must not be cached.
   */
  isSlabReleased(block: Uint8Array): boolean {
    return this.#slabs.of(block, bufferSizeForBlock(block.length)) === 'gone';
  }

  /** Records the cache slot of a block, so that it can be evicted if its slab is released. */
  setSlot(block: Uint8Array, slot: number): void {
    const sizeBytes = bufferSizeForBlock(block.length);
    const slab = this.#slabs.of(block, sizeBytes);
    if (typeof slab !== 'string') occupy(slab, block, sizeBytes, slot);
  }

  /** Returns an evicted block's buffer to the pool. It must have come from `take`. */
  retire(block: Uint8Array): void {
    const sizeBytes = bufferSizeForBlock(block.length);
    const slab = this.#slabs.of(block, sizeBytes);
    if (slab === 'gone') return;
    if (slab !== 'own') {
      occupy(slab, block, sizeBytes);
      slab.idle += 1;
    }
    this.#evictedBytes += sizeBytes;
    this.#bytes += sizeBytes;
    // If the pool is over its limit, release older spare buffers first, and this block's buffer only if that is not
    // enough. Otherwise buffers of sizes that are no longer requested would fill the pool forever.
    this.#dropSpares();
    if (this.#bytes > this.#limitBytes) this.#release(block);
    else this.#waiting.push(block);
  }

  /**
   * Makes the buffers evicted in this event-loop turn reusable. Returns the bytes evicted, whether they were pooled or
   * not.
   */
  turnEnded(): number {
    const leftBytes = this.#evictedBytes;
    this.#evictedBytes = 0;
    for (const block of this.#waiting) {
      if (this.#poison) block.fill(POISON);
      (this.#spare[sizeIndex(bufferSizeForBlock(block.length))] ??= []).push(block);
    }
    this.#spareCount += this.#waiting.length;
    this.#waiting.length = 0;
    this.#removeReleased();
    return leftBytes;
  }

  #addSlab(spares: Uint8Array[], sizeBytes: number): void {
    const slabBytes = BUFFERS_PER_SLAB * sizeBytes;
    if (MIN_SLABS * slabBytes > this.#limitBytes || this.#bytes + slabBytes > this.#limitBytes) return;
    spares.push(...this.#slabs.make(sizeBytes));
    this.#spareCount += BUFFERS_PER_SLAB;
    this.#bytes += slabBytes;
  }

  /** Releases spare buffers, round-robin by size class, until the pool is within its limit or none is left. */
  #dropSpares(): void {
    while (this.#spareCount > 0 && this.#bytes > this.#limitBytes) {
      this.#droppedAt = (this.#droppedAt + 1) % this.#spare.length;
      const dropped = this.#spare[this.#droppedAt]?.pop();
      if (dropped === undefined) continue;
      this.#spareCount -= 1;
      this.#release(dropped);
    }
  }

  /**
   * Removes an unused buffer from the pool, and leaves it to the garbage collector. If the buffer is part of a slab (a
   * larger shared allocation), the whole slab is released and the cached blocks in it are evicted.
   */
  #release(block: Uint8Array): void {
    const sizeBytes = bufferSizeForBlock(block.length);
    const slab = this.#slabs.of(block, sizeBytes);
    if (slab === 'gone') return;
    this.#bytes -= slab === 'own' ? sizeBytes : slab.idle * sizeBytes;
    if (slab === 'own') return;
    this.#hasReleasedSlab = true;
    for (const slot of this.#slabs.release(block)) this.#evict(slot);
  }

  #removeReleased(): void {
    if (!this.#hasReleasedSlab) return;
    this.#hasReleasedSlab = this.#waiting.length > 0;
    this.#spareCount = 0;
    this.#spare.forEach((spares, index) => {
      this.#spare[index] = spares.filter((spare) => !this.isSlabReleased(spare));
      this.#spareCount += this.#spare[index].length;
    });
  }
}

/** Returns the buffer size for a block of `length` bytes. */
export function bufferSizeForBlock(length: number): number {
  if (length <= SMALLEST_BYTES) return SMALLEST_BYTES;
  assert(length <= LARGEST_BYTES, 'a cached block must not exceed 1 GiB');
  const step = 1 << (31 - Math.clz32(length - 1) - STEPS_BITS);
  return Math.ceil(length / step) * step;
}

function sizeIndex(sizeBytes: number): number {
  const exponent = 31 - Math.clz32(sizeBytes);
  return (exponent << STEPS_BITS) | ((sizeBytes >>> (exponent - STEPS_BITS)) & ((1 << STEPS_BITS) - 1));
}

interface Slab {
  /** For each cell (block-sized part of the slab), the cache slot of the block that it holds. */
  readonly slots: number[];
  /** Number of block-sized buffers in this slab that hold no cached block. */
  idle: number;
}

/**
 * Slabs are buffers shared by several cached blocks of one size class. They reduce the number of buffers: a full
 * garbage collection visits every buffer while the event loop is paused, and a million keys take about 30,000 blocks.
 *
 * Memory can be freed only by whole slabs, so releasing a slab evicts all of its blocks.
 */
class BlockSlabs {
  readonly #slabs = new Map<ArrayBufferLike, Slab>();

  /** Allocates a slab (one large buffer) and returns views that divide it into block buffers of `cellBytes` each. */
  make(cellBytes: number): Uint8Array[] {
    const buffer = new ArrayBuffer(BUFFERS_PER_SLAB * cellBytes);
    this.#slabs.set(buffer, { slots: Array.from({ length: BUFFERS_PER_SLAB }, () => NO_SLOT), idle: BUFFERS_PER_SLAB });
    return Array.from({ length: BUFFERS_PER_SLAB }, (_, cell) => new Uint8Array(buffer, cell * cellBytes, cellBytes));
  }

  /**
   * Returns the slab (shared allocation) that contains the given block. Returns `own` if the block was allocated
   * separately, and `gone` if its slab has been released.
   */
  of({ buffer }: Uint8Array, cellBytes: number): Slab | 'own' | 'gone' {
    return buffer.byteLength === cellBytes ? 'own' : (this.#slabs.get(buffer) ?? 'gone');
  }

  /**
   * Releases the slab (shared allocation) that the given buffer is part of, and returns the cache slots of all blocks
   * stored in that slab.
   */
  release({ buffer }: Uint8Array): number[] {
    const slots = this.#slabs.get(buffer)?.slots ?? [];
    this.#slabs.delete(buffer);
    return slots.filter((slot) => slot !== NO_SLOT);
  }
}

/**
 * Records which cache slot refers to the block stored in `cell`, one block-sized part of the slab. Without `slot`,
 * marks that part as unused.
 */
function occupy(slab: Slab, cell: Uint8Array, cellBytes: number, slot: number = NO_SLOT): void {
  slab.slots[cell.byteOffset / cellBytes] = slot;
}
