/**
 * Slabs: buffers that several cached blocks of one size share. A full collection visits every buffer of the process
 * while the event loop stands still, and a cache of a million keys has some 30,000 blocks.
 *
 * Memory goes back to the runtime only by whole slabs, so the blocks of a slab that is given up have to leave the cache.
 */

export const SLAB_CELLS = 16;

const NO_SLOT = -1;

export interface Slab {
  /** By cell: the slot of the block in it. */
  readonly slots: number[];
  /** Cells without a block. */
  idle: number;
}

export class BlockSlabs {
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
export function occupy(slab: Slab, cell: Uint8Array, cellBytes: number, slot: number = NO_SLOT): void {
  slab.slots[cell.byteOffset / cellBytes] = slot;
}
