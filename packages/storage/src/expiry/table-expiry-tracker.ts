/**
 * Tracks the next expiry time in each part of a table: one time per index partition, and one per data block in the
 * partitions that have been searched.
 *
 * All times start at the earliest expiry in the table's properties. A table is therefore not read until its first value
 * expires. It is then read once in full, and afterwards only in blocks with newly expired values.
 */
import { DamageError } from '@torc/base/errors';
import { type KeyRange, paddedKeyPrefixAsNumber } from '../key.ts';
import type { BlockStore } from '../read/block-store.ts';
import { BlockCursor } from '../sstable/block-cursor.ts';
import { ObsoleteBlockDetector } from '../sstable/obsolete-block-detector.ts';
import {
  readBlockHandle,
  readBlockHandleOffset,
  INDEX_ENTRY_BYTES,
  indexEntryCount,
  indexEntryAt,
  isValidIndex,
} from '../sstable/index-block.ts';
import { indexSeparatorKeyAt, partitionSeparator } from '../sstable/separators.ts';
import { BLOCK_TYPE_DATA, BLOCK_TYPE_INDEX } from '../sstable/table-format.ts';
import type { Table } from '../sstable/table.ts';
import { ExpiredKeyCollector, type ExpiredKeyQuery } from './expiry-search.ts';

/** Times are stored as u32 seconds since 1970, rounded up, to use four bytes per block. The maximum is in 2106. */
const NEVER = 0xffffffff;

export class TableExpiryTracker {
  readonly #table: Table;
  readonly #blocks: BlockStore;
  readonly #partitionSeconds: Uint32Array;
  /**
   * The next expiry time of each data block, in seconds, grouped by the partition of the table's index that lists the
   * block. If an index partition is not in this map, its time in `#partitionSeconds` applies to all of its blocks.
   */
  readonly #blockSeconds = new Map<number, Uint32Array>();

  constructor(table: Table, blocks: BlockStore) {
    this.#table = table;
    this.#blocks = blocks;
    this.#partitionSeconds = new Uint32Array(table.partitions).fill(secondsOf(table.meta.lowExpiryMs));
  }

  get sizeBytes(): number {
    let sizeBytes = this.#partitionSeconds.byteLength;
    for (const seconds of this.#blockSeconds.values()) sizeBytes += seconds.byteLength;
    return sizeBytes;
  }

  /** The index partitions that may hold a value which has expired at `cutoffMs`. */
  duePartitions(cutoffMs: number): number[] {
    const due: number[] = [];
    for (const [partition, seconds] of this.#partitionSeconds.entries()) {
      if (isDue(seconds, cutoffMs)) due.push(partition);
    }
    return due;
  }

  /**
   * Resets the tracked expiry times of the index partitions that overlap the key range, so that the next search for
   * expired values reads them again.
   */
  rewind({ from, to }: KeyRange): void {
    const table = this.#table;
    const last = Math.min(to === undefined ? Infinity : table.partitionOf(to, 0, to.length), table.partitions - 1);
    for (let partition = table.partitionOf(from, 0, from.length); partition <= last; partition += 1) {
      this.#partitionSeconds[partition] = secondsOf(table.meta.lowExpiryMs);
      this.#blockSeconds.delete(partition);
    }
  }

  /** Yields the expired keys of an index partition, block by block. The caller must keep the table open. */
  async *search(partition: number, holes: readonly KeyRange[], search: ExpiredKeyQuery): AsyncGenerator<Uint8Array[]> {
    const inHoles = new ObsoleteBlockDetector(this.#table, holes);
    const index = inHoles.hasPartition(partition) ? undefined : await this.#readIndex(partition);
    if (index === undefined) return this.#settle(partition, NEVER);
    const count = indexEntryCount(index);
    const seconds = this.#blockSeconds.getOrInsertComputed(partition, () => new Uint32Array(count));
    const cursor = new BlockCursor(this.#table);
    for (let block = 0; block < count; block += 1) {
      if (!isDue(seconds[block] as number, search.cutoffMs)) continue;
      const before =
        block === 0 ? this.#keyBefore(partition) : indexSeparatorKeyAt(index, count, block - 1, INDEX_ENTRY_BYTES);
      const last = indexSeparatorKeyAt(index, count, block, INDEX_ENTRY_BYTES);
      const isWanted =
        search.owns(paddedKeyPrefixAsNumber(before), paddedKeyPrefixAsNumber(last)) &&
        !inHoles.hasBlock(index, partition, block);
      const found = new ExpiredKeyCollector(search);
      if (isWanted) await this.#searchBlock(index, indexEntryAt(index, count, block), cursor, found);
      seconds[block] = secondsOf(found.nextExpiryMs);
      if (isWanted) yield found.keys;
    }
    // Store the index partition's next expiry time, unless `rewind` was called during the search and discarded the
    // per-block times that it is computed from.
    if (this.#blockSeconds.get(partition) === seconds) this.#settle(partition, Math.min(...seconds));
  }

  #settle(partition: number, seconds: number): void {
    this.#partitionSeconds[partition] = seconds;
    if (seconds === NEVER) this.#blockSeconds.delete(partition);
  }

  /** Returns a lower bound for the partition's keys. */
  #keyBefore(partition: number): Uint8Array {
    return partition === 0 ? this.#table.meta.firstKey : partitionSeparator(this.#table, partition - 1);
  }

  async #readIndex(partition: number): Promise<Uint8Array | undefined> {
    let index: Uint8Array | undefined;
    await this.#read(this.#table.topIndex, this.#table.indexHandleAt(partition), BLOCK_TYPE_INDEX, (block) => {
      if (isValidIndex(block, INDEX_ENTRY_BYTES)) index = block.slice();
    });
    return index;
  }

  #searchBlock(index: Uint8Array, handleAt: number, cursor: BlockCursor, found: ExpiredKeyCollector): Promise<void> {
    return this.#read(index, handleAt, BLOCK_TYPE_DATA, (block) => {
      cursor.load(block, readBlockHandleOffset(index, handleAt), true);
      for (let more: boolean = cursor.first(); more; more = cursor.next()) {
        const { recordStart, recordEnd } = cursor.entry;
        found.visit(cursor.keyBytes, 0, cursor.keyEnd, cursor.bytes, recordStart, recordEnd);
      }
    });
  }

  /**
   * Reads a block and passes it to `use`. The block is valid only during that call. A damaged block is skipped, and is
   * left for the background scrub to report.
   */
  async #read(index: Uint8Array, handleAt: number, type: number, use: (block: Uint8Array) => void): Promise<void> {
    const owner = this.#table;
    const handle = readBlockHandle(index, handleAt, type);
    try {
      owner.requireInside(handle);
      use(this.#blocks.uncached.peek(owner, handle) ?? (await this.#blocks.loadLater({ owner, handle })));
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
    }
  }
}

function secondsOf(timeMs: number): number {
  return Math.min(Math.ceil(timeMs / 1000), NEVER);
}

function isDue(seconds: number, cutoffMs: number): boolean {
  return seconds !== NEVER && seconds * 1000 <= cutoffMs;
}
