/**
 * A compaction's cursor over a table of large records. It holds a large block only while the merge uses its record.
 *
 * A merge keeps a cursor at the next entry of every sorted run. With ordinary cursors, twelve runs of 16 MiB values
 * would occupy 192 MiB. After moving to a large block, this cursor keeps only the key, and reads the block again when
 * it is needed. The second read usually comes from the page cache. It never returns `CURSOR_NEEDS_DISK_READ`.
 */
import { assert } from '@torc/base/assert';
import { LARGE_BUFFER_BYTES, largeBuffers } from '@torc/base/large-buffers';
import type { Compressor } from '@torc/base/ports/compressor';
import {
  type BlockRequest,
  type Cursor,
  CURSOR_AT_ENTRY,
  CURSOR_NEEDS_DISK_READ,
  type CursorResultCode,
} from '../cursor.ts';
import type { KeyRange } from '../key.ts';
import { checkBlock, type TypedBlockHandle } from '../sstable/block-io.ts';
import type { BlockSource } from '../sstable/block-source.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import type { Table } from '../sstable/table.ts';

/** An empty source, so that every block is passed in through `provide`. Blocks from a source would be copied. */
const NO_BLOCKS: BlockSource = { peek: () => undefined };

export class LargeBlockCursor implements Cursor {
  keyBytes: Uint8Array = new Uint8Array(0);
  readonly keyStart = 0;
  readonly wants = undefined;
  readonly #table: Table;
  readonly #compressor: Compressor;
  readonly #holes: readonly KeyRange[];
  /** The pooled buffers that `#inner` may refer to. */
  readonly #buffers: Uint8Array[] = [];
  /** The underlying cursor. Undefined after `release`, until `#atKey` seeks to the current key again. */
  #inner: TableCursor | undefined;
  /** Whether the last move has read a large block. */
  #hasReadLarge = false;

  constructor(table: Table, compressor: Compressor, holes: readonly KeyRange[]) {
    this.#table = table;
    this.#compressor = compressor;
    this.#holes = holes;
    this.#inner = new TableCursor(table, NO_BLOCKS, holes);
  }

  get keyEnd(): number {
    return this.keyBytes.length;
  }

  get recordBytes(): Uint8Array {
    return this.#atKey().recordBytes;
  }

  get recordStart(): number {
    return this.#atKey().recordStart;
  }

  get recordEnd(): number {
    return this.#atKey().recordEnd;
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    return this.#keepKey(this.#seek(key, start, end));
  }

  next(): CursorResultCode {
    const inner = this.#atKey();
    return this.#keepKey(this.#move(inner, () => inner.next()));
  }

  provide(): void {
    assert(false, 'a block was provided that the cursor had not requested');
  }

  /** Returns the cursor's memory to the pool. Records returned earlier must not be used afterwards. */
  release(): void {
    this.#inner = undefined;
    for (const buffer of this.#buffers.splice(0)) largeBuffers.give(buffer);
  }

  #atKey(): TableCursor {
    if (this.#inner === undefined) this.#seek(this.keyBytes, 0, this.keyEnd);
    return this.#inner as TableCursor;
  }

  #seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    const inner = new TableCursor(this.#table, NO_BLOCKS, this.#holes);
    this.#inner = inner;
    return this.#move(inner, () => inner.seek(key, start, end));
  }

  #move(inner: TableCursor, attempt: () => CursorResultCode): CursorResultCode {
    this.#hasReadLarge = false;
    for (;;) {
      const code = attempt();
      if (code !== CURSOR_NEEDS_DISK_READ) return code;
      inner.provide(this.#read((inner.wants as BlockRequest).handle));
    }
  }

  #read(handle: TypedBlockHandle): Uint8Array {
    const table = this.#table;
    const stored = largeBuffers.take(handle.storedBytes);
    if (stored.length > LARGE_BUFFER_BYTES) this.#buffers.push(stored);
    const read = table.file.readNow(stored, 0, stored.length, handle.offset);
    const block = checkBlock(stored, 0, read, table, handle, this.#compressor);
    if (Math.max(stored.length, block.length) > LARGE_BUFFER_BYTES) this.#hasReadLarge = true;
    return block;
  }

  #keepKey(code: CursorResultCode): CursorResultCode {
    if (code !== CURSOR_AT_ENTRY) {
      this.release();
      this.#inner = new TableCursor(this.#table, NO_BLOCKS, this.#holes);
      return code;
    }
    const { keyBytes, keyEnd } = this.#inner as TableCursor;
    this.keyBytes = keyBytes.slice(0, keyEnd);
    // Also release the previous block's buffer if the cursor has moved from a large block to a small one.
    if (this.#hasReadLarge || this.#buffers.length > 0) this.release();
    return code;
  }
}
