/**
 * A table's summary holds its Bloom filters, and four bytes for each data block in place of its index blocks. With the
 * summary in memory, a point lookup reads only the data block. `docs/internals/formats/summary.md` has the layout.
 *
 * Each block has a mark, which is its separator reduced to a few bits by a function that preserves order. A key whose
 * mark differs from those of its partition's blocks is thereby placed exactly. For any other key, such as one of many
 * with the same hash tag, the lookup needs the index block.
 *
 * A summary is derived from its table, so a missing or damaged file is rebuilt, and is never an error.
 */
import { asciiBytes, equalBytes, readU32, readU53, writeU32, writeU53 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { DamageError, DiskError, fallbackOn } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import { readFileRange } from '../file-access.ts';
import { filterMayContain, isValidFilter } from '../filter/bloom.ts';
import { KEY_PREFIX_BYTES } from '../key.ts';
import { readBlockSync } from './block-io.ts';
import {
  INDEX_ENTRY_BYTES,
  indexEntryAt,
  indexEntryCount,
  indexEntryEnd,
  isValidIndex,
  readBlockHandle,
  readBlockHandleOffset,
  readBlockHandleSize,
  TOP_INDEX_PARTITION_HANDLE_OFFSET,
} from './index-block.ts';
import { summaryName } from './names.ts';
import { BLOCK_TRAILER_BYTES, BLOCK_TYPE_FILTER, BLOCK_TYPE_INDEX } from './table-format.ts';
import type { BloomFilterVerdict } from './table-lookup.ts';
import type { Table } from './table.ts';

const MAGIC = asciiBytes('TORCSUM1');
const CHECKSUM_BYTES = 4;

/** The offsets of the fields that describe a partition. Those of all partitions follow the magic bytes. */
const FILTER_START = 0;
const FILTER_END = 4;
const BLOCKS = 8;
const SIZE_BITS = 12;
const SHIFT = 13;
const FIRST_OFFSET = 16;
const BASE = 24;
const PARTITION_BYTES = 32;

const POWERS_OF_TWO = Float64Array.from({ length: 8 * KEY_PREFIX_BYTES + 1 }, (_, exponent) => 2 ** exponent);

export function summaryBytesOf({ meta, partitions }: Table): number {
  const filterBytes = meta.filterBytes === 0 ? 0 : meta.filterBytes - partitions * BLOCK_TRAILER_BYTES;
  return MAGIC.length + partitions * PARTITION_BYTES + filterBytes + 4 * meta.blocks + CHECKSUM_BYTES;
}

export class TableSummary {
  /** Must not be modified. */
  readonly bytes: Uint8Array;

  /** `bytes` must come from `TableSummaryBuilder`, or from another summary of the same table. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Returns `undefined` if the file is missing, unreadable or damaged, or belongs to another table. */
  static read(disk: Disk, table: Table): TableSummary | undefined {
    const sizeBytes = summaryBytesOf(table);
    const bytes = fallbackOn([DiskError], undefined, () =>
      readFileRange(disk, summaryName(table.number), 0, sizeBytes),
    );
    if (bytes?.length !== sizeBytes) return undefined;
    const end = bytes.length - CHECKSUM_BYTES;
    const isIntact = readU32(bytes, end) === crc32c(bytes, 0, end, table.seed);
    return isIntact && equalBytes(bytes, 0, MAGIC.length, MAGIC, 0, MAGIC.length) ? new TableSummary(bytes) : undefined;
  }

  filterVerdict(partition: number, hash: number): BloomFilterVerdict {
    const { bytes } = this;
    const at = MAGIC.length + partition * PARTITION_BYTES;
    const start = readU32(bytes, at + FILTER_START);
    const end = readU32(bytes, at + FILTER_END);
    if (start === end) return 'none';
    return filterMayContain(bytes, start, end, hash) ? 'maybe' : 'absent';
  }

  /** Sets `handle` to the block of the partition that may hold the key. Returns false if only the index can tell. */
  locate(
    partition: number,
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    handle: { offset: number; storedBytes: number },
  ): boolean {
    const { bytes } = this;
    const at = MAGIC.length + partition * PARTITION_BYTES;
    const wordsAt = readU32(bytes, at + FILTER_END);
    const sizeBits = bytes[at + SIZE_BITS] as number;
    const mark = markOf(key, keyStart, keyEnd, bytes[at + SHIFT] as number, readU53(bytes, at + BASE));
    // The last block has no mark, because the top index has shown that the key is not above its separator.
    let low = 0;
    for (let high = readU32(bytes, at + BLOCKS) - 1; low < high;) {
      const middle = (low + high) >>> 1;
      const blockMark = readU32(bytes, wordsAt + 4 * middle) >>> sizeBits;
      if (blockMark === mark) return false;
      if (blockMark < mark) low = middle + 1;
      else high = middle;
    }
    const sizeMask = (1 << sizeBits) - 1;
    let offset = readU53(bytes, at + FIRST_OFFSET);
    for (let block = 0; block < low; block += 1) offset += readU32(bytes, wordsAt + 4 * block) & sizeMask;
    handle.offset = offset;
    handle.storedBytes = readU32(bytes, wordsAt + 4 * low) & sizeMask;
    return true;
  }
}

/** Builds a summary from a table's filters and index blocks. Its methods read the disk, and may throw. */
export class TableSummaryBuilder {
  readonly #table: Table;
  readonly #compressor: Compressor;
  readonly #bytes: Uint8Array;
  #end: number;

  constructor(table: Table, compressor: Compressor) {
    this.#table = table;
    this.#compressor = compressor;
    this.#bytes = new Uint8Array(summaryBytesOf(table));
    this.#bytes.set(MAGIC);
    this.#end = MAGIC.length + table.partitions * PARTITION_BYTES;
  }

  /** Call this for each partition, in order. */
  add(partition: number): void {
    const { topIndex, partitions } = this.#table;
    const entryAt = indexEntryAt(topIndex, partitions, partition);
    const at = MAGIC.length + partition * PARTITION_BYTES;
    writeU32(this.#bytes, at + FILTER_START, this.#end);
    if (readBlockHandleSize(topIndex, entryAt) !== 0) {
      const filter = this.#readBlock(entryAt, BLOCK_TYPE_FILTER);
      this.#require(isValidFilter(filter, 0, filter.length));
      this.#bytes.set(filter, this.#reserve(filter.length));
    }
    writeU32(this.#bytes, at + FILTER_END, this.#end);
    const index = this.#readBlock(entryAt + TOP_INDEX_PARTITION_HANDLE_OFFSET, BLOCK_TYPE_INDEX);
    this.#require(isValidIndex(index, INDEX_ENTRY_BYTES));
    this.#addBlocks(at, index);
  }

  finish(): TableSummary {
    const end = this.#reserve(CHECKSUM_BYTES);
    this.#require(this.#end === this.#bytes.length);
    writeU32(this.#bytes, end, crc32c(this.#bytes, 0, end, this.#table.seed));
    return new TableSummary(this.#bytes);
  }

  #addBlocks(at: number, index: Uint8Array): void {
    const bytes = this.#bytes;
    const count = indexEntryCount(index);
    const entries = Array.from({ length: count }, (_, block) => indexEntryAt(index, count, block));
    const sizeBits = 32 - Math.clz32(entries.reduce((all, entry) => all | readBlockHandleSize(index, entry), 0));
    this.#require(sizeBits < 31);
    const prefixAt = (block: number): number =>
      prefixOf(index, (entries[block] as number) + INDEX_ENTRY_BYTES, indexEntryEnd(index, count, block));
    const [first, last] = [prefixAt(0), prefixAt(Math.max(count - 2, 0))];
    let shift = 0;
    while (Math.floor(last / 2 ** shift) - Math.floor(first / 2 ** shift) >= 2 ** (31 - sizeBits)) shift += 1;
    const base = Math.floor(first / 2 ** shift);
    let offset = readBlockHandleOffset(index, 0);
    writeU32(bytes, at + BLOCKS, count);
    bytes[at + SIZE_BITS] = sizeBits;
    bytes[at + SHIFT] = shift;
    writeU53(bytes, at + FIRST_OFFSET, offset);
    writeU53(bytes, at + BASE, base);
    for (const [block, entry] of entries.entries()) {
      this.#require(readBlockHandleOffset(index, entry) === offset);
      const storedBytes = readBlockHandleSize(index, entry);
      const end = indexEntryEnd(index, count, block);
      const mark = block === count - 1 ? 0 : markOf(index, entry + INDEX_ENTRY_BYTES, end, shift, base);
      writeU32(bytes, this.#reserve(4), ((mark << sizeBits) | storedBytes) >>> 0);
      offset += storedBytes;
    }
  }

  #readBlock(handleAt: number, type: number): Uint8Array {
    const table = this.#table;
    const handle = readBlockHandle(table.topIndex, handleAt, type);
    table.requireInside(handle);
    return readBlockSync(table.file, table, handle, this.#compressor);
  }

  #reserve(length: number): number {
    this.#end += length;
    this.#require(this.#end <= this.#bytes.length);
    return this.#end - length;
  }

  #require(isValid: boolean): void {
    if (!isValid) throw new DamageError(this.#table.path, 0, 'a filter or an index block is malformed');
  }
}

/** Returns the bucket and position of a key as one number. A shorter separator is padded with zeros. */
function prefixOf(key: Uint8Array, start: number, end: number): number {
  let prefix = 0;
  for (let at = start; at < start + KEY_PREFIX_BYTES; at += 1) {
    prefix = prefix * 256 + (at < end ? (key[at] as number) : 0);
  }
  return prefix;
}

/**
 * Divides the prefixes into intervals of 2^`shift`, each of which has two marks. The even mark is for a key that ends
 * within its prefix and equals the start of the interval. Most separators get it. Longer keys, and so nearly all stored
 * ones, get the odd mark, which places them after such a separator without a tie.
 */
function markOf(key: Uint8Array, start: number, end: number, shift: number, base: number): number {
  const scaled = prefixOf(key, start, end) / (POWERS_OF_TWO[shift] as number);
  const interval = Math.floor(scaled);
  return 2 * (interval - base) + (scaled === interval && end - start <= KEY_PREFIX_BYTES ? 0 : 1);
}
