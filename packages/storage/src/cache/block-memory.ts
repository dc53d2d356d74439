/**
 * The buffers of cached blocks, used again. Left to the garbage collector, evicted blocks would pile up to several times the
 * cache before it looks at them: they are old by then, and their bytes lie outside its heap.
 *
 * An evicted block may still be read in this turn.
 * So a buffer waits until the turn has ended, and only then it is spare. A buffer that does not fit into
 * the limit meanwhile goes to the garbage collector, which is always safe. Without `turnEnded` nothing is ever used again.
 * `turnEnded` says how much left in the turn, so that the owner can choose a limit with which nothing goes that way.
 *
 * Buffers come in sizes, 16 to a doubling, so that one fits every block that is at most a sixteenth smaller. In a
 * large cache they are cells of slabs (`block-slabs.ts`).
 */
import { assert } from '@torc/base/assert';

const STEPS_BITS = 4;
const SMALLEST_BYTES = 256;
const LARGEST_BYTES = 1 << 30;

/** The byte that a reader sees if it stays beyond its turn, when `poison` is asked for. */
const POISON = 0xdb;

/** A slab is made only where the limit has room for so many, so that small caches stay exact. */
const MIN_SLABS = 16;

export const SLAB_CELLS = 16;
const NO_SLOT = -1;

export class BlockMemory {
  readonly #slabs = new BlockSlabs();
  /** By size: buffers that nobody reads. */
  readonly #spare: Uint8Array[][] = [];
  #spareCount = 0;
  /** Buffers that somebody may still read. */
  readonly #waiting: Uint8Array[] = [];
  /** The lists may hold cells of slabs that were given up. Those do not count in `bytes`. */
  #hasGone = false;
  #limitBytes = 0;
  #bytes = 0;
  /** Of the blocks that left in this turn. */
  #leftBytes = 0;
  /** The size of which the last spare was dropped: the next one is of another, so that none is used up for the rest. */
  #droppedAt = 0;
  readonly #poison: boolean;
  readonly #evict: (slot: number) => void;

  /** `evict` removes a block whose slab is given up. `retire` and `resize` may call it. */
  constructor(poison: boolean, evict: (slot: number) => void) {
    this.#poison = poison;
    this.#evict = evict;
  }

  /** Held here and in no block: at most the limit. */
  get bytes(): number {
    return this.#bytes;
  }

  resize(limitBytes: number): void {
    this.#limitBytes = limitBytes;
    this.#dropSpares();
    if (this.#bytes > limitBytes) for (const block of this.#waiting.splice(0)) this.#letGo(block);
    this.#forgetGone();
  }

  /** A block of `length` bytes, whatever they are. */
  take(length: number): Uint8Array {
    const sizeBytes = sizeFor(length);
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

  /** Whether the slab of a block was given up since `take`. Such a block must not come into the cache. */
  isGone(block: Uint8Array): boolean {
    return this.#slabs.of(block, sizeFor(block.length)) === 'gone';
  }

  /** The block stands in this slot of the cache. */
  placed(block: Uint8Array, slot: number): void {
    const sizeBytes = sizeFor(block.length);
    const slab = this.#slabs.of(block, sizeBytes);
    if (typeof slab !== 'string') occupy(slab, block, sizeBytes, slot);
  }

  /** Takes an evicted block back. It must come from `take`. */
  retire(block: Uint8Array): void {
    const sizeBytes = sizeFor(block.length);
    const slab = this.#slabs.of(block, sizeBytes);
    if (slab === 'gone') return;
    if (slab !== 'own') {
      occupy(slab, block, sizeBytes);
      slab.idle += 1;
    }
    this.#leftBytes += sizeBytes;
    this.#bytes += sizeBytes;
    // Spares of sizes that nobody asks for any more would keep the place for ever.
    this.#dropSpares();
    if (this.#bytes > this.#limitBytes) this.#letGo(block);
    else this.#waiting.push(block);
  }

  /** Answers the bytes that left in the turn, kept here or not. */
  turnEnded(): number {
    const leftBytes = this.#leftBytes;
    this.#leftBytes = 0;
    for (const block of this.#waiting) {
      if (this.#poison) block.fill(POISON);
      (this.#spare[sizeIndex(sizeFor(block.length))] ??= []).push(block);
    }
    this.#spareCount += this.#waiting.length;
    this.#waiting.length = 0;
    this.#forgetGone();
    return leftBytes;
  }

  #addSlab(spares: Uint8Array[], sizeBytes: number): void {
    const slabBytes = SLAB_CELLS * sizeBytes;
    if (MIN_SLABS * slabBytes > this.#limitBytes || this.#bytes + slabBytes > this.#limitBytes) return;
    spares.push(...this.#slabs.make(sizeBytes));
    this.#spareCount += SLAB_CELLS;
    this.#bytes += slabBytes;
  }

  /** Lets spares go until the limit is kept, or none is left; one of each size in turn. */
  #dropSpares(): void {
    while (this.#spareCount > 0 && this.#bytes > this.#limitBytes) {
      this.#droppedAt = (this.#droppedAt + 1) % this.#spare.length;
      const dropped = this.#spare[this.#droppedAt]?.pop();
      if (dropped === undefined) continue;
      this.#spareCount -= 1;
      this.#letGo(dropped);
    }
  }

  /** Leaves an idle buffer to the garbage collector, with the rest of its slab. */
  #letGo(block: Uint8Array): void {
    const sizeBytes = sizeFor(block.length);
    const slab = this.#slabs.of(block, sizeBytes);
    if (slab === 'gone') return;
    this.#bytes -= slab === 'own' ? sizeBytes : slab.idle * sizeBytes;
    if (slab === 'own') return;
    this.#hasGone = true;
    for (const slot of this.#slabs.giveUp(block)) this.#evict(slot);
  }

  #forgetGone(): void {
    if (!this.#hasGone) return;
    this.#hasGone = this.#waiting.length > 0;
    this.#spareCount = 0;
    this.#spare.forEach((spares, index) => {
      this.#spare[index] = spares.filter((spare) => !this.isGone(spare));
      this.#spareCount += this.#spare[index].length;
    });
  }
}

/** The size of the buffer that a block of `length` bytes gets. */
export function sizeFor(length: number): number {
  if (length <= SMALLEST_BYTES) return SMALLEST_BYTES;
  assert(length <= LARGEST_BYTES, 'a block is at most 1 GiB');
  const step = 1 << (31 - Math.clz32(length - 1) - STEPS_BITS);
  return Math.ceil(length / step) * step;
}

function sizeIndex(sizeBytes: number): number {
  const exponent = 31 - Math.clz32(sizeBytes);
  return (exponent << STEPS_BITS) | ((sizeBytes >>> (exponent - STEPS_BITS)) & ((1 << STEPS_BITS) - 1));
}

interface Slab {
  /** By cell: the slot of the block in it. */
  readonly slots: number[];
  /** Cells without a block. */
  idle: number;
}

/**
 * Slabs: buffers that several cached blocks of one size share. A full collection visits every buffer of the process
 * while the event loop stands still, and a cache of a million keys has some 30,000 blocks.
 *
 * Memory goes back to the runtime only by whole slabs, so the blocks of a slab that is given up have to leave the cache.
 */
class BlockSlabs {
  readonly #slabs = new Map<ArrayBufferLike, Slab>();

  /** The idle cells of a new slab. */
  make(cellBytes: number): Uint8Array[] {
    const buffer = new ArrayBuffer(SLAB_CELLS * cellBytes);
    this.#slabs.set(buffer, { slots: Array.from({ length: SLAB_CELLS }, () => NO_SLOT), idle: SLAB_CELLS });
    return Array.from({ length: SLAB_CELLS }, (_, cell) => new Uint8Array(buffer, cell * cellBytes, cellBytes));
  }

  /** `own`: the block has a buffer to itself. `gone`: its slab was given up. */
  of({ buffer }: Uint8Array, cellBytes: number): Slab | 'own' | 'gone' {
    return buffer.byteLength === cellBytes ? 'own' : (this.#slabs.get(buffer) ?? 'gone');
  }

  /** Gives up the slab of a cell, and answers the slots of its blocks. */
  giveUp({ buffer }: Uint8Array): number[] {
    const slots = this.#slabs.get(buffer)?.slots ?? [];
    this.#slabs.delete(buffer);
    return slots.filter((slot) => slot !== NO_SLOT);
  }
}

/** Notes the slot of the block in a cell; without one, that the block has left. */
function occupy(slab: Slab, cell: Uint8Array, cellBytes: number, slot: number = NO_SLOT): void {
  slab.slots[cell.byteOffset / cellBytes] = slot;
}
