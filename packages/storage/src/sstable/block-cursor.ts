/**
 * Iterates over one data block. Keys are reassembled in `keyBytes`, and records are referenced in place.
 *
 * If `next` or `previous` returns `false`, the cursor stays at its entry. Every loop moves forward through the block,
 * so even a corrupt block cannot cause an endless loop.
 */
import { compareBytes, copyBytes, copyBetweenDataViews, readU32, dataViewOf } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { allocateSlabBytes } from '@torc/base/slab';
import type { TableIdentity } from './block-source.ts';
import { restartArrayOffset, restartCount, seekRestart } from './data-block.ts';
import { DataEntry } from './data-entry.ts';
import { MAX_KEY_BYTES } from './limits.ts';

const NO_BYTES = new Uint8Array(0);
const NO_WORDS = dataViewOf(NO_BYTES);
const FIRST_KEY_BYTES = 64;
/** Blocks up to this size are copied into a reused array. */
const KEEP_BYTES = 1024 * 1024;

/** Block buffers that finished cursors have returned, so that a short listing need not allocate one. */
const spareCopies: Uint8Array[] = [];
const MAX_SPARE = { count: 32, bytes: 32 * 1024 };

export class BlockCursor {
  keyBytes: Uint8Array = NO_BYTES;
  keyEnd = 0;
  /** The array that holds the block, starting at offset 0. Successive copied blocks reuse the same array. */
  bytes: Uint8Array = NO_BYTES;
  /** The current entry. */
  readonly entry: DataEntry = new DataEntry();
  readonly #owner: TableIdentity;
  #block: Uint8Array = NO_BYTES;
  #words = NO_WORDS;
  #keyWords = NO_WORDS;
  #offset = 0;
  #copy: Uint8Array = NO_BYTES;
  #entriesEnd = 0;
  #entryStart = 0;

  constructor(owner: TableIdentity) {
    this.#owner = owner;
  }

  /**
   * Makes `block` the cursor's current block. `offset` is the block's position in its file. The block is copied, unless
   * the caller sets `stays` to guarantee that its bytes will not change.
   */
  load(block: Uint8Array, offset: number, stays: boolean): void {
    this.#offset = offset;
    const bytes = stays ? block : this.#copied(block);
    if (bytes !== this.bytes) this.#words = dataViewOf(bytes);
    this.bytes = bytes;
    this.#block = bytes.subarray(0, block.length);
    this.#entriesEnd = restartArrayOffset(this.#block);
    if (this.#entriesEnd < 0) throw this.#damaged();
    if (this.#restartOffset(0) !== 0) throw this.#damaged();
  }

  /** Returns the current block if it is large and has this offset in its file. Its bytes will not change. */
  largeBlockAt(offset: number): Uint8Array | undefined {
    return offset === this.#offset && this.#block.length > KEEP_BYTES ? this.#block : undefined;
  }

  /** Drops the reference to a large block, so that its memory can be freed before the next `load`. */
  unloadLarge(): void {
    if (this.#block.length <= KEEP_BYTES) return;
    this.bytes = NO_BYTES;
    this.#block = NO_BYTES;
    this.#words = NO_WORDS;
  }

  /** See `TableCursor.recycle`. */
  recycle(): void {
    const copy = this.#copy;
    this.#copy = NO_BYTES;
    if (copy !== NO_BYTES && copy.length <= MAX_SPARE.bytes && spareCopies.length < MAX_SPARE.count)
      spareCopies.push(copy);
  }

  first(): true {
    this.#toRestart(0);
    return true;
  }

  /** Moves to the first entry at or above the key. If there is none, returns `false` and stays at the last entry. */
  seek(key: Uint8Array, start: number, end: number): boolean {
    this.#toRestart(this.#restartBelow(key, start, end));
    while (compareBytes(this.keyBytes, 0, this.keyEnd, key, start, end) < 0) if (!this.next()) return false;
    return true;
  }

  next(): boolean {
    const at = this.entry.recordEnd;
    if (at >= this.#entriesEnd) return false;
    this.#read(at);
    return true;
  }

  last(): true {
    this.#toEntryBefore(this.#entriesEnd);
    return true;
  }

  /** Moves to the last entry below the key. If there is none, returns `false` and stays at the first entry. */
  seekBelow(key: Uint8Array, start: number, end: number): boolean {
    return !this.seek(key, start, end) || this.previous();
  }

  previous(): boolean {
    if (this.#entryStart === 0) return false;
    this.#toEntryBefore(this.#entryStart);
    return true;
  }

  /** A key can only be reassembled from the restart point before it. */
  #toEntryBefore(offset: number): void {
    let [low, high] = [0, restartCount(this.#block) - 1];
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#restartOffset(middle) < offset) low = middle;
      else high = middle - 1;
    }
    this.#toRestart(low);
    while (this.entry.recordEnd < offset) this.#read(this.entry.recordEnd);
  }

  #restartBelow(key: Uint8Array, start: number, end: number): number {
    const restart = seekRestart(this.#block, this.#entriesEnd, this.entry, key, start, end);
    if (restart < 0) throw this.#damaged();
    return restart;
  }

  #restartOffset(i: number): number {
    return readU32(this.#block, this.#entriesEnd + 4 * i);
  }

  #toRestart(i: number): void {
    this.keyEnd = 0;
    this.#read(this.#restartOffset(i));
  }

  #read(at: number): void {
    const { entry } = this;
    if (!entry.read(this.#block, at, this.#entriesEnd) || entry.shared > this.keyEnd) throw this.#damaged();
    const keyEnd = entry.shared + entry.suffixEnd - entry.suffixStart;
    if (keyEnd > MAX_KEY_BYTES) throw this.#damaged();
    if (keyEnd > this.keyBytes.length) {
      const larger = allocateSlabBytes(Math.max(FIRST_KEY_BYTES, 2 * keyEnd));
      copyBytes(this.keyBytes, 0, entry.shared, larger, 0);
      this.keyBytes = larger;
      this.#keyWords = dataViewOf(larger);
    }
    copyBetweenDataViews(this.#words, entry.suffixStart, entry.suffixEnd, this.#keyWords, entry.shared);
    this.keyEnd = keyEnd;
    this.#entryStart = at;
  }

  #copied(block: Uint8Array): Uint8Array {
    if (block.length > KEEP_BYTES) return block.slice();
    if (this.#copy === NO_BYTES) this.#copy = spareCopies.pop() ?? NO_BYTES;
    // A short listing reads only one block, so the first copy gets no spare room.
    if (this.#copy === NO_BYTES) return (this.#copy = new Uint8Array(block));
    if (block.length > this.#copy.length) this.#copy = new Uint8Array(Math.min(KEEP_BYTES, 2 * block.length));
    this.#copy.set(block);
    return this.#copy;
  }

  #damaged(): DamageError {
    return new DamageError(this.#owner.path, this.#offset, 'malformed data block');
  }
}
