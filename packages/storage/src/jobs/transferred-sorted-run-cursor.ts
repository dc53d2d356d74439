/**
 * A single-pass cursor over data that another node is sending in a table transfer. Each cursor reads one of the
 * sender's sorted runs, or its memtables. The data arrives in groups of consecutive blocks, called extents. The cursor
 * returns `CURSOR_NEEDS_DISK_READ` when the next extent has not arrived yet. Each block is verified before use.
 */
import { compareBytes } from '@torc/base/bytes';
import type { Compressor } from '@torc/base/ports/compressor';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '../cursor.ts';
import { BlockCursor } from '../sstable/block-cursor.ts';
import { checkBlock } from '../sstable/block-io.ts';
import { BLOCK_TYPE_DATA } from '../sstable/table-format.ts';
import { keyRangeOf } from '../version/key-ranges.ts';
import type { BlockExtentWithData } from './transfer-slice.ts';

/** Used in place of a path in errors, because the file is on another node. */
export const REMOTE_TABLE_PATH_FOR_ERRORS = 'a table received from another node';

/** Blocks up to this size are decompressed into a reused buffer. */
const ROOM_BYTES = 16 * 1024;

const NO_BYTES = new Uint8Array(0);

export class TransferredSortedRunCursor implements Cursor {
  keyBytes: Uint8Array = NO_BYTES;
  readonly keyStart: number = 0;
  keyEnd = 0;
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  recordEnd = 0;
  readonly wants: BlockRequest | undefined = undefined;
  /** Total size of the queued extents (groups of received data blocks). */
  heldBytes = 0;
  readonly #compressor: Compressor;
  readonly #owner = { number: 0, path: REMOTE_TABLE_PATH_FOR_ERRORS, seed: 0 };
  readonly #block = new BlockCursor(this.#owner);
  readonly #scratch = new Uint8Array(ROOM_BYTES);
  readonly #extents: BlockExtentWithData[] = [];
  /** Index and offset of the next block in the first queued extent. */
  #index = 0;
  #at = 0;
  #isInBlock = false;
  /** Exclusive upper bound for this block's keys. Set only for the last block of an extent. */
  #to: Uint8Array | undefined;

  constructor(compressor: Compressor) {
    this.#compressor = compressor;
  }

  /**
   * Queues an extent (a group of received data blocks). Its blocks refer to the memory of the received message until
   * `copyOutOfSlice` is called.
   */
  add(extent: BlockExtentWithData): void {
    const { from, to } = extent.range;
    this.#extents.push({ ...extent, range: keyRangeOf(from.slice(), to?.slice()) });
    this.heldBytes += extent.bytes.length;
  }

  /** Copies the queued blocks out of shared memory, which will be reused for the next received message. */
  copyOutOfSlice(): void {
    for (const [at, extent] of this.#extents.entries()) {
      if (extent.bytes.buffer instanceof SharedArrayBuffer)
        this.#extents[at] = { ...extent, bytes: extent.bytes.slice() };
    }
  }

  /**
   * Moves to the first entry. Unlike other cursors' `seek`, it needs no key, because the sending node transfers only
   * the requested key range.
   */
  seek(): CursorResultCode {
    return this.next();
  }

  next(): CursorResultCode {
    if (this.#isInBlock && this.#block.next() && this.#show()) return CURSOR_AT_ENTRY;
    this.#isInBlock = false;
    for (let extent = this.#extents[0]; extent !== undefined; extent = this.#extents[0]) {
      if (extent.sizes.length === 0) return CURSOR_AT_END;
      this.#isInBlock = this.#enter(extent) && this.#show();
      if (this.#isInBlock) return CURSOR_AT_ENTRY;
    }
    return CURSOR_NEEDS_DISK_READ;
  }

  provide(): void {}

  /**
   * Loads the next block of an extent (a group of received data blocks), and moves to the block's first entry at or
   * above `range.from`. Returns false if the block has no such entry.
   */
  #enter({ bytes, offset, range, seed, sizes }: BlockExtentWithData): boolean {
    const [start, storedBytes] = [this.#at, sizes[this.#index] as number];
    const handle = { offset: offset + start, storedBytes, type: BLOCK_TYPE_DATA };
    this.#owner.seed = seed;
    const block = checkBlock(bytes, start, start + storedBytes, this.#owner, handle, this.#compressor, this.#scratch);
    // Copy the block into the block cursor's reusable array. The table writer creates a DataView for each distinct
    // array that it receives entries from, and creating a DataView for every block would cost more than this copy.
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

  /**
   * Sets the cursor's key and record fields to the block's current entry. Returns false if that entry is past the end
   * of the transferred key range.
   */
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
