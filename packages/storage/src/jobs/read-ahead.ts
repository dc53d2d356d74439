/**
 * Blocks for a job that walks whole tables: read from the disk in large pieces, in order, without a cache. A worker may
 * wait for the disk, so every block is there when it is asked for.
 */
import { DamageError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Probe } from '@torc/base/ports/probe';
import { checkBlock, readBlockNow, type TypedHandle } from '../sstable/block-io.ts';
import type { BlockHandle, BlockOwner, BlockSource } from '../sstable/block-source.ts';
import { PIECE_BYTES, type PieceMemory } from '../sstable/piece-memory.ts';
import { BLOCK_DATA } from '../sstable/table-format.ts';
import type { Table } from '../sstable/table.ts';

/** Blocks of data up to this are decompressed into memory that is used again. */
const ROOM_BYTES = 64 * 1024;

const NO_BYTES = new Uint8Array(0);

export class ReadAhead implements BlockSource {
  readonly #table: Table;
  readonly #compressor: Compressor;
  readonly #skipsChecks: boolean;
  readonly #room = new Uint8Array(ROOM_BYTES);
  readonly #pieces: PieceMemory;
  #memory: Uint8Array | undefined;
  #window: Uint8Array = NO_BYTES;
  #windowAt = 0;

  constructor(table: Table, compressor: Compressor, probe: Probe, pieces: PieceMemory) {
    this.#table = table;
    this.#pieces = pieces;
    this.#compressor = compressor;
    this.#skipsChecks = probe.planted('block-checksum-skipped');
  }

  peek(owner: BlockOwner, handle: BlockHandle): Uint8Array {
    return this.#skipsChecks ? this.#unchecked(owner, handle) : this.#read(owner, handle);
  }

  /** Gives its memory back: blocks that it gave out are no longer read. */
  release(): void {
    if (this.#memory !== undefined) this.#pieces.give(this.#memory);
    this.#memory = undefined;
    this.#window = NO_BYTES;
  }

  #read(owner: BlockOwner, handle: TypedHandle): Uint8Array {
    // An index stands behind its data: moving the window there and back would read the table twice.
    if (handle.type !== BLOCK_DATA || handle.storedBytes > PIECE_BYTES) {
      return readBlockNow(this.#table.file, owner, handle, this.#compressor);
    }
    if (handle.offset < this.#windowAt || handle.offset + handle.storedBytes > this.#windowAt + this.#window.length) {
      this.#refill(handle.offset);
    }
    const start = handle.offset - this.#windowAt;
    const end = Math.min(start + handle.storedBytes, this.#window.length);
    return checkBlock(this.#window, start, end, owner, handle, this.#compressor, this.#room);
  }

  #refill(offset: number): void {
    this.#memory ??= this.#pieces.take();
    this.#window = this.#memory.subarray(0, this.#table.file.readNow(this.#memory, 0, PIECE_BYTES, offset));
    this.#windowAt = offset;
  }

  /** The planted bug: what was read goes on, whatever its checksum says. */
  #unchecked(owner: BlockOwner, handle: BlockHandle): Uint8Array {
    try {
      return this.#read(owner, handle);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#refill(handle.offset);
      return this.#window.slice(0, Math.max(handle.storedBytes - 12, 0));
    }
  }
}
