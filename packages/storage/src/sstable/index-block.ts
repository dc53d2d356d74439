/**
 * Builds and searches the blocks of an SSTable's two-level index. The top index points to index blocks, which point to
 * data blocks.
 *
 * A block of either level consists of its entries, the entries' offsets (u32 each), and their count (u32). This allows
 * a binary search without allocation. An entry consists of fixed-size block handles and a separator key:
 *
 *     index:      handle of a data block (offset u53, stored bytes u32) | separator
 *     top index:  handle of a filter (0 bytes if none) | handle of an index | separator
 *
 * A separator is at or above the last key that its entry covers, and below the first key that the next entry covers.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { compareBytes, readU32, readU53 } from '@torc/base/bytes';
import type { BlockHandle } from './block-source.ts';

const HANDLE_BYTES = 12;
/** Size of the fixed part of an index entry, which precedes the entry's separator key. */
export const INDEX_ENTRY_BYTES: number = HANDLE_BYTES;
export const TOP_INDEX_ENTRY_BYTES: number = 2 * HANDLE_BYTES;
/** Offset of the index handle in a top index entry. The filter handle is at offset 0. */
export const TOP_INDEX_PARTITION_HANDLE_OFFSET: number = HANDLE_BYTES;

const FIRST_BYTES = 16 * 1024;

export class IndexBlockBuilder {
  readonly #out = new ByteWriter(FIRST_BYTES);
  #offsets: number[] = [];

  /** Starts an entry. Call `handle` for each handle, then `separator`. */
  begin(): void {
    this.#offsets.push(this.#out.end);
  }

  handle(handle: BlockHandle): void {
    this.#out.u53(handle.offset);
    this.#out.u32(handle.storedBytes);
  }

  separator(bytes: Uint8Array, start: number, end: number): void {
    this.#out.raw(bytes.subarray(start, end));
  }

  /** Completes the block. Call it once, and then `clear`. The result is valid until the builder is used again. */
  finish(): Uint8Array {
    for (const offset of this.#offsets) this.#out.u32(offset);
    this.#out.u32(this.#offsets.length);
    return this.#out.written;
  }

  clear(): void {
    this.#out.end = 0;
    this.#offsets = [];
  }
}

/** Returns the number of entries, or -1 if the block is malformed. */
export function indexEntryCount(block: Uint8Array): number {
  if (block.length < 8) return -1;
  const count = readU32(block, block.length - 4);
  return count >= 1 && 4 * count + 4 < block.length ? count : -1;
}

/**
 * Returns the offset of entry `i` in an index block. If the block is malformed, the result may be any number, but
 * reading the block at that offset does not throw.
 */
export function indexEntryAt(block: Uint8Array, count: number, i: number): number {
  return readU32(block, block.length - 4 - 4 * (count - i));
}

/** Returns the end offset of entry `i`, which is also the end of its separator. */
export function indexEntryEnd(block: Uint8Array, count: number, i: number): number {
  return i + 1 < count ? indexEntryAt(block, count, i + 1) : block.length - 4 - 4 * count;
}

/**
 * Returns the first entry whose separator is at or above the key, `count` if there is none, or -1 if the block is
 * malformed. `entryBytes` is the size of an entry before its separator.
 */
export function indexLowerBound(
  block: Uint8Array,
  entryBytes: number,
  key: Uint8Array,
  start: number,
  end: number,
): number {
  const count = indexEntryCount(block);
  if (count < 0) return -1;
  const entriesEnd = block.length - 4 - 4 * count;
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const separator = indexEntryAt(block, count, middle) + entryBytes;
    const separatorEnd = indexEntryEnd(block, count, middle);
    if (separator > separatorEnd || separatorEnd > entriesEnd) return -1;
    if (compareBytes(block, separator, separatorEnd, key, start, end) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Whether the entries are contiguous and their separators ascend. */
export function isValidIndex(block: Uint8Array, entryBytes: number): boolean {
  const count = indexEntryCount(block);
  if (count < 0 || indexEntryAt(block, count, 0) !== 0) return false;
  const entriesEnd = block.length - 4 - 4 * count;
  let before = -1;
  for (let i = 0; i < count; i += 1) {
    const at = indexEntryAt(block, count, i);
    const end = indexEntryEnd(block, count, i);
    if (at + entryBytes > end || end > entriesEnd) return false;
    if (before >= 0 && compareBytes(block, before + entryBytes, at, block, at + entryBytes, end) >= 0) return false;
    before = at;
  }
  return true;
}

/** Reads the file offset from the handle at `at` in an index block. */
export function readBlockHandleOffset(block: Uint8Array, at: number): number {
  return readU53(block, at);
}

export function readBlockHandleSize(block: Uint8Array, at: number): number {
  return readU32(block, at + 8);
}

export function readBlockHandle(block: Uint8Array, at: number, type: number): BlockHandle & { readonly type: number } {
  return { offset: readBlockHandleOffset(block, at), storedBytes: readBlockHandleSize(block, at), type };
}

/**
 * Chooses a short index separator between two blocks. The separator must be at or above the last key of one block, and
 * below the first key of the next block. `shared` is the length of the common prefix of those two keys.
 *
 * The candidate is the first `shared + 1` bytes of the next key, which sort above the last key. Returns that length if
 * it is shorter than both keys. A candidate as long as the next key would not sort below it. Otherwise returns 0, which
 * means that the last key itself is the separator.
 */
export function shortSeparatorLength(lastBytes: number, shared: number, nextBytes: number): number {
  return shared + 1 < nextBytes && shared + 1 < lastBytes ? shared + 1 : 0;
}
