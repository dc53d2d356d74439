/**
 * A table (SSTable) that is open for reading. Its properties and top index stay in memory, and normally its summary.
 * All other blocks come from a `BlockSource`, or are requested from the caller with `CURSOR_NEEDS_DISK_READ`.
 *
 * A table is complete before the manifest records it, so any failed check means damage.
 */
import { compareBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { isValidFilter, filterMayContain } from '../filter/bloom.ts';
import type { GlobalKeyFilter } from '../filter/global-key-filter.ts';
import { readBlockSync, type TypedBlockHandle } from './block-io.ts';
import type { TableIdentity, BlockSource } from './block-source.ts';
import { findInBlock } from './data-block.ts';
import { DataEntry } from './data-entry.ts';
import {
  readBlockHandleSize,
  readBlockHandleOffset,
  INDEX_ENTRY_BYTES,
  indexEntryCount,
  indexEntryAt,
  isValidIndex,
  indexLowerBound,
  TOP_INDEX_ENTRY_BYTES,
  TOP_INDEX_PARTITION_HANDLE_OFFSET,
} from './index-block.ts';
import { decodeTableMeta } from './properties.ts';
import {
  BLOCK_TYPE_DATA,
  BLOCK_TYPE_FILTER,
  BLOCK_TYPE_INDEX,
  BLOCK_TYPE_PROPERTIES,
  BLOCK_TYPE_TOP_INDEX,
  BLOCK_TRAILER_BYTES,
  decodeTableFooter,
  decodeTableHeader,
  TABLE_FOOTER_BYTES,
  TABLE_HEADER_BYTES,
} from './table-format.ts';
import {
  type BloomFilterVerdict,
  KEY_IN_TABLE,
  CURSOR_NEEDS_DISK_READ,
  KEY_NOT_IN_TABLE,
  type TableFindResultCode,
  type TableLookup,
} from './table-lookup.ts';
import type { TableMeta } from './table-meta.ts';
import type { TableSummary } from './table-summary.ts';

/**
 * The location and type of a block. The fields are mutable so that one object can serve every cache lookup without
 * allocation.
 */
interface MutableHandle {
  offset: number;
  storedBytes: number;
  type: number;
}

export class Table implements TableIdentity {
  readonly number: number;
  readonly path: string;
  readonly seed: number;
  readonly meta: TableMeta;
  readonly file: DiskFile;
  readonly topIndex: Uint8Array;
  /** The engine-wide Bloom filter that contains all keys of this table, if there is one. */
  keyFilter: GlobalKeyFilter | undefined;
  /** Set and cleared by `SummaryLoader`, which also accounts for its memory. */
  summary: TableSummary | undefined;
  mayHaveSummaryFile = false;
  readonly partitions: number;
  readonly #handle: MutableHandle = { offset: 0, storedBytes: 0, type: 0 };
  readonly #entry = new DataEntry();

  private constructor(file: DiskFile, owner: TableIdentity, meta: TableMeta, topIndex: Uint8Array) {
    this.number = owner.number;
    this.path = owner.path;
    this.seed = owner.seed;
    this.meta = meta;
    this.file = file;
    this.topIndex = topIndex;
    this.partitions = indexEntryCount(topIndex);
  }

  /**
   * Opens a table and keeps its file open. The compressor is used only during this call. `cacheNumber` replaces
   * `number` as the table's identity.
   */
  static open(disk: Disk, path: string, number: number, compressor: Compressor, cacheNumber: number = number): Table {
    const file = disk.open(path);
    try {
      return Table.#read(file, path, number, compressor, cacheNumber);
    } catch (error) {
      file.close();
      throw error;
    }
  }

  static #read(file: DiskFile, path: string, number: number, compressor: Compressor, cacheNumber: number): Table {
    const fileBytes = file.sizeBytes();
    const footerAt = fileBytes - TABLE_FOOTER_BYTES;
    if (footerAt < TABLE_HEADER_BYTES) throw new DamageError(path, 0, 'the file is too short to be a table');
    const bytes = new Uint8Array(TABLE_HEADER_BYTES);
    if (file.readNow(bytes, 0, bytes.length, 0) !== bytes.length)
      throw new DamageError(path, 0, 'the header is truncated');
    const header = decodeTableHeader(bytes);
    if (typeof header === 'string') throw new DamageError(path, 0, header);
    if (header.number !== number)
      throw new DamageError(path, 12, `the header belongs to table ${header.number}, not ${number}`);
    const owner = { number: cacheNumber, path, seed: header.seed };
    if (file.readNow(bytes, 0, bytes.length, footerAt) !== bytes.length) {
      throw new DamageError(path, footerAt, 'the footer is truncated');
    }
    const footer = decodeTableFooter(bytes, header.seed, fileBytes);
    if (typeof footer === 'string') throw new DamageError(path, footerAt, footer);
    const read = (handle: TypedBlockHandle): Uint8Array => {
      if (!isInside(handle, footerAt))
        throw new DamageError(path, footerAt, 'a block is not inside the file: its recorded offset or size is invalid');
      return readBlockSync(file, owner, handle, compressor);
    };
    const meta = decodeTableMeta(read({ ...footer.properties, type: BLOCK_TYPE_PROPERTIES }));
    if (meta === undefined || meta.number !== number || meta.fileBytes !== fileBytes) {
      throw new DamageError(path, footer.properties.offset, 'the properties block does not match this table');
    }
    const topIndex = read({ ...footer.topIndex, type: BLOCK_TYPE_TOP_INDEX });
    if (!isValidIndex(topIndex, TOP_INDEX_ENTRY_BYTES))
      throw new DamageError(path, footer.topIndex.offset, 'malformed top index');
    return new Table(file, owner, meta, topIndex);
  }

  /** Memory that the table occupies while it is open, without its summary. */
  get pinnedBytes(): number {
    return this.topIndex.length + this.meta.firstKey.length + this.meta.lastKey.length;
  }

  close(): void {
    this.file.close();
  }

  /**
   * Looks up a key. After `CURSOR_NEEDS_DISK_READ`, make the wanted block available to `source` and repeat the call.
   */
  find(lookup: TableLookup, source: BlockSource): TableFindResultCode {
    const { keyBytes, keyStart, keyEnd } = lookup;
    lookup.wants = undefined;
    lookup.filterVerdict = 'none';
    const { firstKey } = this.meta;
    if (compareBytes(keyBytes, keyStart, keyEnd, firstKey, 0, firstKey.length) < 0) return KEY_NOT_IN_TABLE;
    const partition = this.partitionOf(keyBytes, keyStart, keyEnd);
    if (partition === this.partitions) return KEY_NOT_IN_TABLE;
    const { summary } = this;
    const verdict = summary?.filterVerdict(partition, lookup.hash) ?? this.#queryFilter(partition, lookup, source);
    if (verdict === undefined) return this.#requestBlock(lookup);
    lookup.filterVerdict = verdict;
    if (verdict === 'absent') return KEY_NOT_IN_TABLE;
    const isLocated = summary?.locate(partition, keyBytes, keyStart, keyEnd, this.#handle) === true;
    if (!isLocated && !this.#searchIndex(partition, lookup, source)) return this.#requestBlock(lookup);
    this.#handle.type = BLOCK_TYPE_DATA;
    const block = source.peek(this, this.#handle);
    if (block === undefined) return this.#requestBlock(lookup);
    const answer = findInBlock(block, this.#entry, keyBytes, keyStart, keyEnd);
    if (answer < 0) throw this.#damaged('malformed data block');
    if (answer === 0) return KEY_NOT_IN_TABLE;
    lookup.recordBytes = block;
    lookup.recordStart = this.#entry.recordStart;
    lookup.recordEnd = this.#entry.recordEnd;
    return KEY_IN_TABLE;
  }

  /** Returns the index partition that may hold the key, or the partition count if the key is above all of them. */
  partitionOf(key: Uint8Array, start: number, end: number): number {
    return indexLowerBound(this.topIndex, TOP_INDEX_ENTRY_BYTES, key, start, end);
  }

  /** Returns the offset in `topIndex` of the handle of a partition's index block. */
  indexHandleAt(partition: number): number {
    return indexEntryAt(this.topIndex, this.partitions, partition) + TOP_INDEX_PARTITION_HANDLE_OFFSET;
  }

  /** Returns `undefined` if the filter is not in memory. */
  #queryFilter(partition: number, { hash }: TableLookup, source: BlockSource): BloomFilterVerdict | undefined {
    const entryAt = indexEntryAt(this.topIndex, this.partitions, partition);
    if (readBlockHandleSize(this.topIndex, entryAt) === 0) return 'none';
    const filter = source.peek(this, this.#setHandle(this.topIndex, entryAt, BLOCK_TYPE_FILTER));
    if (filter === undefined) return undefined;
    if (!isValidFilter(filter, 0, filter.length)) throw this.#damaged('malformed Bloom filter');
    return filterMayContain(filter, 0, filter.length, hash) ? 'maybe' : 'absent';
  }

  /** Sets `#handle` to the data block that may hold the key. Returns false if the index is not in memory. */
  #searchIndex(partition: number, { keyBytes, keyStart, keyEnd }: TableLookup, source: BlockSource): boolean {
    const index = source.peek(this, this.#setHandle(this.topIndex, this.indexHandleAt(partition), BLOCK_TYPE_INDEX));
    if (index === undefined) return false;
    const i = indexLowerBound(index, INDEX_ENTRY_BYTES, keyBytes, keyStart, keyEnd);
    const count = indexEntryCount(index);
    // In a valid table, the search always finds a block. The top-level index selects an index partition whose separator
    // key is at or above the search key, and that partition's last block has the same separator key.
    if (i < 0 || i >= count) throw this.#damaged('malformed index block');
    this.#setHandle(index, indexEntryAt(index, count, i), BLOCK_TYPE_DATA);
    return true;
  }

  #setHandle(from: Uint8Array, at: number, type: number): MutableHandle {
    this.#handle.offset = readBlockHandleOffset(from, at);
    this.#handle.storedBytes = readBlockHandleSize(from, at);
    this.#handle.type = type;
    return this.#handle;
  }

  #requestBlock(lookup: TableLookup): typeof CURSOR_NEEDS_DISK_READ {
    const handle = { ...this.#handle };
    this.requireInside(handle);
    lookup.wants = { owner: this, handle };
    return CURSOR_NEEDS_DISK_READ;
  }

  /** Throws a `DamageError` unless the handle lies within the file. */
  requireInside(handle: TypedBlockHandle): void {
    const footerAt = this.meta.fileBytes - TABLE_FOOTER_BYTES;
    if (isInside(handle, footerAt)) return;
    throw new DamageError(
      this.path,
      handle.offset,
      'a block is not inside the file: its recorded offset or size is invalid',
    );
  }

  #damaged(detail: string): DamageError {
    return new DamageError(this.path, this.#handle.offset, detail);
  }
}

function isInside(handle: TypedBlockHandle, footerAt: number): boolean {
  const { offset, storedBytes } = handle;
  return offset >= TABLE_HEADER_BYTES && storedBytes >= BLOCK_TRAILER_BYTES && offset + storedBytes <= footerAt;
}
