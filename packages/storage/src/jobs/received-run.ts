/**
 * One source of a range that arrives in slices, as a cursor that goes through it once. `NEEDS_DISK` here means that
 * the next extent has not arrived. Each block is checked before it is used.
 */
import { compareBytes } from '@torc/base/bytes';
import type { Compressor } from '@torc/base/ports/compressor';
import { AT_END, AT_ENTRY, type BlockWant, type Cursor, type CursorCode, NEEDS_DISK } from '../cursor.ts';
import { BlockCursor } from '../sstable/block-cursor.ts';
import { checkBlock } from '../sstable/block-io.ts';
import { BLOCK_DATA } from '../sstable/table-format.ts';
import { rangeOf } from '../version/key-ranges.ts';
import type { CarriedExtent } from './slice.ts';

/** Stands for the file in errors: it is on another node. */
export const RECEIVED = 'a table of the sender';

/** Blocks up to this are decompressed into memory that is used again. */
const ROOM_BYTES = 16 * 1024;

const NO_BYTES = new Uint8Array(0);

export class ReceivedRun implements Cursor {
  keyBytes: Uint8Array = NO_BYTES;
  readonly keyStart: number = 0;
  keyEnd = 0;
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  recordEnd = 0;
  readonly wants: BlockWant | undefined = undefined;
  /** Of the extents that wait. */
  heldBytes = 0;
  readonly #compressor: Compressor;
  readonly #owner = { number: 0, path: RECEIVED, seed: 0 };
  readonly #block = new BlockCursor(this.#owner);
  readonly #room = new Uint8Array(ROOM_BYTES);
  readonly #extents: CarriedExtent[] = [];
  /** Of the first extent: the next block, and where it begins. */
  #index = 0;
  #at = 0;
  #isInBlock = false;
  /** Where the entries of this block stop counting, if it is the last of its extent. */
  #to: Uint8Array | undefined;

  constructor(compressor: Compressor) {
    this.#compressor = compressor;
  }

  /** Its blocks stay in the slice until `leaveSlice`. */
  add(extent: CarriedExtent): void {
    const { from, to } = extent.range;
    this.#extents.push({ ...extent, range: rangeOf(from.slice(), to?.slice()) });
    this.heldBytes += extent.bytes.length;
  }

  /** Copies the extents that still wait, if the memory of their slice is to be used again. */
  leaveSlice(): void {
    for (const [at, extent] of this.#extents.entries()) {
      if (extent.bytes.buffer instanceof SharedArrayBuffer)
        this.#extents[at] = { ...extent, bytes: extent.bytes.slice() };
    }
  }

  /** To the first entry, whatever the key: the sender has left out what is below. */
  seek(): CursorCode {
    return this.next();
  }

  next(): CursorCode {
    if (this.#isInBlock && this.#block.next() && this.#show()) return AT_ENTRY;
    this.#isInBlock = false;
    for (let extent = this.#extents[0]; extent !== undefined; extent = this.#extents[0]) {
      if (extent.sizes.length === 0) return AT_END;
      this.#isInBlock = this.#enter(extent) && this.#show();
      if (this.#isInBlock) return AT_ENTRY;
    }
    return NEEDS_DISK;
  }

  provide(): void {}

  /** Goes to the first entry of the next block that is not below the extent's range. False: it has none. */
  #enter({ bytes, offset, range, seed, sizes }: CarriedExtent): boolean {
    const [start, storedBytes] = [this.#at, sizes[this.#index] as number];
    const handle = { offset: offset + start, storedBytes, type: BLOCK_DATA };
    this.#owner.seed = seed;
    const block = checkBlock(bytes, start, start + storedBytes, this.#owner, handle, this.#compressor, this.#room);
    // Copied, so that all records stand in one array: a view of each block costs the writer more than that.
    this.#block.load(block, handle.offset, false);
    this.#index += 1;
    this.#at += storedBytes;
    this.#to = undefined;
    if (this.#index === sizes.length) {
      this.#to = range.to;
      this.#extents.shift();
      this.heldBytes -= bytes.length;
      [this.#index, this.#at] = [0, 0];
    }
    return start === 0 ? this.#block.seek(range.from, 0, range.from.length) : this.#block.first();
  }

  /** False: the entry is beyond the range. */
  #show(): boolean {
    const { bytes, entry, keyBytes, keyEnd } = this.#block;
    const to = this.#to;
    if (to !== undefined && compareBytes(keyBytes, 0, keyEnd, to, 0, to.length) >= 0) return false;
    this.keyBytes = keyBytes;
    this.keyEnd = keyEnd;
    this.recordBytes = bytes;
    this.recordStart = entry.recordStart;
    this.recordEnd = entry.recordEnd;
    return true;
  }
}
