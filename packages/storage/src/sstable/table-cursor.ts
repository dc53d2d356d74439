/**
 * A cursor over one SSTable. It implements the interface in `../cursor.ts`, and can also move backwards.
 *
 * If a `seek` or `next` needs a block that is not in memory, it returns `CURSOR_NEEDS_DISK_READ` and leaves the
 * position unchanged. To make that possible, a new block is loaded into a spare block cursor, which replaces the
 * current one only on success. The caller then supplies the missing block through `provide`, and retries. Supplied
 * blocks are held until the call succeeds, so retries make progress even without a block cache.
 *
 * The cursor owns the memory of its current block. A block from the cache is copied, because cached blocks are valid
 * for only one event-loop turn.
 */
import { assert } from '@torc/base/assert';
import { DamageError } from '@torc/base/errors';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  CURSOR_NEEDS_DISK_READ,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
} from '../cursor.ts';
import type { KeyRange } from '../key.ts';
import { BlockCursor } from './block-cursor.ts';
import { ObsoleteBlockDetector } from './obsolete-block-detector.ts';
import type { BlockSource } from './block-source.ts';
import { stubOfBlock } from './block-stub.ts';
import {
  readBlockHandleSize,
  readBlockHandleOffset,
  INDEX_ENTRY_BYTES,
  indexEntryCount,
  indexEntryAt,
  indexLowerBound,
} from './index-block.ts';
import { BLOCK_TYPE_DATA, BLOCK_TYPE_INDEX } from './table-format.ts';
import type { Table } from './table.ts';

/**
 * Maximum number of blocks that the cursor holds after its caller has loaded them from disk and passed them to
 * `provide`. The limit has room to spare: one `seek` or `next` needs at most two index blocks and two data blocks.
 */
const MAX_HELD = 8;
const LAST_BLOCK = -1;
const NO_HOLES: readonly KeyRange[] = [];

export class TableCursor implements Cursor {
  wants: BlockRequest | undefined = undefined;
  readonly #table: Table;
  readonly #source: BlockSource;
  readonly #holes: ObsoleteBlockDetector;
  #current: BlockCursor;
  #spare: BlockCursor;
  #isAtEntry = false;
  /**
   * These three fields locate the cursor's current block: the number of its index partition, its position in that
   * partition, and the number of blocks in that partition.
   */
  #partition = 0;
  #block = 0;
  #blocks = 0;
  /**
   * These three fields locate the block that the cursor is moving to: the number of its index partition, its position
   * in that partition, and the number of blocks in that partition.
   */
  #toPartition = 0;
  #toBlock = 0;
  #toBlocks = 0;
  /**
   * True if the block that the cursor is moving to was skipped instead of read. A block is skipped if all its entries
   * are obsolete, because their key range has been compacted or dropped from the table.
   */
  #isInHole = false;
  /** The current partition's index, in memory that the cursor owns. */
  #index: Uint8Array | undefined;
  #indexOffset = -1;
  /**
   * The blocks that the caller has supplied through `provide` for the current move, and their file offsets. They are
   * held until the move succeeds.
   */
  #held: Uint8Array[] = [];
  #heldOffsets: number[] = [];
  readonly #handle = { offset: 0, storedBytes: 0, type: 0 };
  /**
   * Whether the block that `#fetch` last returned belongs to this cursor. If so, its bytes will not be overwritten and
   * need not be copied.
   */
  #ownsBlock = false;

  /**
   * `holes` are key ranges in which the table's entries are obsolete. Blocks that lie entirely within them are skipped
   * without being read. Obsolete entries in other blocks may still be returned.
   */
  constructor(table: Table, source: BlockSource, holes: readonly KeyRange[] = NO_HOLES) {
    this.#table = table;
    this.#holes = new ObsoleteBlockDetector(table, holes);
    this.#source = source;
    this.#current = new BlockCursor(table);
    this.#spare = new BlockCursor(table);
  }

  get keyBytes(): Uint8Array {
    return this.#current.keyBytes;
  }

  get keyStart(): number {
    return 0;
  }

  get keyEnd(): number {
    return this.#current.keyEnd;
  }

  get recordBytes(): Uint8Array {
    return this.#current.bytes;
  }

  get recordStart(): number {
    return this.#current.entry.recordStart;
  }

  get recordEnd(): number {
    return this.#current.entry.recordEnd;
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    const partition = this.#table.partitionOf(key, start, end);
    if (partition === this.#table.partitions) return this.#end();
    if (this.#holes.hasPartition(partition)) return this.#following(partition, 0, 0);
    if (!this.#toKey(partition, key, start, end)) return CURSOR_NEEDS_DISK_READ;
    if (!this.#isInHole && this.#spare.seek(key, start, end)) return this.#switchBlock();
    return this.#following(partition, this.#toBlock, this.#toBlocks);
  }

  next(): CursorResultCode {
    if (!this.#isAtEntry) return CURSOR_AT_END;
    if (this.#current.next()) return CURSOR_AT_ENTRY;
    return this.#following(this.#partition, this.#block, this.#blocks);
  }

  /** Moves to the last entry below the key. */
  seekBelow(key: Uint8Array, start: number, end: number): CursorResultCode {
    const partition = this.#table.partitionOf(key, start, end);
    if (partition === this.#table.partitions || this.#holes.hasPartition(partition))
      return this.#preceding(partition, 0);
    if (!this.#toKey(partition, key, start, end)) return CURSOR_NEEDS_DISK_READ;
    if (!this.#isInHole && this.#spare.seekBelow(key, start, end)) return this.#switchBlock();
    return this.#preceding(partition, this.#toBlock);
  }

  previous(): CursorResultCode {
    if (!this.#isAtEntry) return CURSOR_AT_END;
    if (this.#current.previous()) return CURSOR_AT_ENTRY;
    return this.#preceding(this.#partition, this.#block);
  }

  /**
   * Hands this cursor's block buffers to later cursors. The cursor and its current record are invalid afterwards.
   * Without this call, the buffers are left to the garbage collector.
   */
  recycle(): void {
    this.#current.recycle();
    this.#spare.recycle();
  }

  provide(block: Uint8Array): void {
    assert(this.wants !== undefined, 'a block was provided that the cursor had not requested');
    if (this.#held.length === MAX_HELD) {
      this.#held.shift();
      this.#heldOffsets.shift();
    }
    this.#held.push(block);
    this.#heldOffsets.push(this.wants.handle.offset);
    this.wants = undefined;
  }

  /**
   * Moves to the first entry of the next block. Skips blocks whose whole key range has been compacted or dropped from
   * the table.
   */
  #following(from: number, fromBlock: number, fromBlocks: number): CursorResultCode {
    let [partition, block, blocks] = [from, fromBlock, fromBlocks];
    for (;;) {
      if (block + 1 < blocks) {
        block += 1;
      } else {
        do partition += 1;
        while (partition < this.#table.partitions && this.#holes.hasPartition(partition));
        if (partition >= this.#table.partitions) return this.#end();
        block = 0;
      }
      if (!this.#toPlace(partition, block)) return CURSOR_NEEDS_DISK_READ;
      if (!this.#isInHole) {
        this.#spare.first();
        return this.#switchBlock();
      }
      blocks = this.#toBlocks;
    }
  }

  /** Like `#following`, for the last entry of the previous block. */
  #preceding(from: number, fromBlock: number): CursorResultCode {
    for (let [partition, block] = [from, fromBlock]; ; block = this.#toBlock) {
      if (block === 0) {
        do partition -= 1;
        while (partition >= 0 && this.#holes.hasPartition(partition));
        if (partition < 0) return this.#end();
      }
      if (!this.#toPlace(partition, block === 0 ? LAST_BLOCK : block - 1)) return CURSOR_NEEDS_DISK_READ;
      if (!this.#isInHole) {
        this.#spare.last();
        return this.#switchBlock();
      }
    }
  }

  /**
   * Finds the data block of an index partition that may hold the key, and loads it into the spare block cursor
   * (`#spare`). Returns `false` if a disk read is needed first.
   */
  #toKey(partition: number, key: Uint8Array, start: number, end: number): boolean {
    const index = this.#fetchIndex(partition);
    if (index === undefined) return false;
    return this.#load(index, partition, indexLowerBound(index, INDEX_ENTRY_BYTES, key, start, end));
  }

  #toPlace(partition: number, block: number): boolean {
    let index = this.#fetchIndex(partition);
    if (index === undefined) return false;
    if (!this.#ownsBlock) {
      // Keep a copy of the index. A scan needs it after every data block, and a block source without a cache would read
      // it from the disk each time.
      index = index.slice();
      this.#index = index;
      this.#indexOffset = this.#handle.offset;
    }
    return this.#load(index, partition, block === LAST_BLOCK ? indexEntryCount(index) - 1 : block);
  }

  #load(index: Uint8Array, partition: number, block: number): boolean {
    const count = indexEntryCount(index);
    // In a valid table, the search always finds a block. The top-level index selects an index partition whose separator
    // key is at or above the search key, and that partition's last block has the same separator key.
    if (block < 0 || block >= count) {
      throw new DamageError(this.#table.path, this.#handle.offset, 'malformed index block');
    }
    this.#isInHole = this.#holes.hasBlock(index, partition, block);
    if (!this.#isInHole) {
      const stub = this.#acceptedStub(index, count, block);
      const bytes = stub ?? this.#fetch(index, indexEntryAt(index, count, block), BLOCK_TYPE_DATA);
      if (bytes === undefined) return false;
      this.#spare.load(bytes, this.#handle.offset, stub === undefined && this.#ownsBlock);
    }
    this.#toPartition = partition;
    this.#toBlock = block;
    this.#toBlocks = count;
    return true;
  }

  #acceptedStub(index: Uint8Array, count: number, block: number): Uint8Array | undefined {
    if (this.#source.acceptsStub === undefined) return undefined;
    const stub = stubOfBlock(index, count, block, this.#table.seed);
    return stub !== undefined && this.#source.acceptsStub(stub) ? stub : undefined;
  }

  #fetchIndex(partition: number): Uint8Array | undefined {
    return this.#fetch(this.#table.topIndex, this.#table.indexHandleAt(partition), BLOCK_TYPE_INDEX);
  }

  /**
   * Returns the block whose handle is at `at` in `from`. If it is not in memory, sets `wants` and returns undefined.
   */
  #fetch(from: Uint8Array, at: number, type: number): Uint8Array | undefined {
    const offset = readBlockHandleOffset(from, at);
    this.#handle.offset = offset;
    this.#handle.storedBytes = readBlockHandleSize(from, at);
    this.#handle.type = type;
    this.#ownsBlock = true;
    if (offset === this.#indexOffset) return this.#index;
    const held = this.#heldOffsets.indexOf(offset);
    if (held >= 0) return this.#held[held];
    // A seek often returns to the current block. A large one may not fit the cache, so reuse it instead of rereading.
    const current = type === BLOCK_TYPE_DATA ? this.#current.largeBlockAt(offset) : undefined;
    if (current !== undefined) return current;
    this.#ownsBlock = false;
    const found = this.#source.peek(this.#table, this.#handle);
    if (found !== undefined) return found;
    const handle = { ...this.#handle };
    this.#table.requireInside(handle);
    this.wants = { owner: this.#table, handle };
    return undefined;
  }

  #switchBlock(): typeof CURSOR_AT_ENTRY {
    const left = this.#current;
    this.#current = this.#spare;
    this.#spare = left;
    left.unloadLarge();
    this.#isAtEntry = true;
    this.#partition = this.#toPartition;
    this.#block = this.#toBlock;
    this.#blocks = this.#toBlocks;
    this.#settle();
    return CURSOR_AT_ENTRY;
  }

  #end(): typeof CURSOR_AT_END {
    this.#isAtEntry = false;
    this.#settle();
    return CURSOR_AT_END;
  }

  /**
   * Finishes a successful `seek` or `next`. Releases the blocks that the caller supplied through `provide`, except the
   * index block of the current partition.
   */
  #settle(): void {
    this.wants = undefined;
    if (this.#held.length === 0) return;
    const offset = readBlockHandleOffset(this.#table.topIndex, this.#table.indexHandleAt(this.#partition));
    const held = this.#heldOffsets.indexOf(offset);
    if (held >= 0) {
      this.#index = this.#held[held];
      this.#indexOffset = offset;
    }
    this.#held = [];
    this.#heldOffsets = [];
  }
}
