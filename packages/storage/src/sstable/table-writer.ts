/**
 * Writes entries, given in key order, to a complete and synced table file. It is synchronous and runs in a worker.
 *
 *     header | partition* | top index | properties | footer
 *     partition := data block+ | filter? | index
 *
 * A block is added to its index only once the next key is known, which allows a separator shorter than its last key.
 * After a `DiskError`, only `abandon` may be called. The caller renames the file and syncs the directory.
 */
import { assert } from '@torc/base/assert';
import { compareBytes, dataViewOf, readU32BigEndian } from '@torc/base/bytes';
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import type { BlockedBloomFilter } from '../filter/blocked-bloom-filter.ts';
import { buildFilter } from '../filter/bloom.ts';
import { engineKeyHash } from '../key-hash.ts';
import { KEY_PREFIX_BYTES } from '../key.ts';
import { removeIfPossible } from '../remove-files.ts';
import type { BlockHandle } from './block-source.ts';
import { encodeStub, isWorthStub, separatorWithStub } from './block-stub.ts';
import { DataBlockBuilder } from './data-block.ts';
import { IndexBlockBuilder, shortSeparatorLength } from './index-block.ts';
import {
  MAX_TARGET_BLOCK_BYTES,
  MAX_KEY_BYTES,
  MAX_RAW_BLOCK_BYTES,
  MAX_RECORD_BYTES,
  INDEX_PARTITION_LIMITS,
  type IndexPartitionLimits,
} from './limits.ts';
import { IoBufferPool } from './io-buffer-pool.ts';
import { encodeTableMeta, tableMetaBytes } from './properties.ts';
import { addEntryStats, emptyTableStats } from './table-stats.ts';
import { TableFile } from './table-file.ts';
import {
  BLOCK_TYPE_DATA,
  BLOCK_TYPE_FILTER,
  BLOCK_TYPE_INDEX,
  BLOCK_TYPE_PROPERTIES,
  BLOCK_TYPE_TOP_INDEX,
  BLOCK_TRAILER_BYTES,
  MAX_TABLE_NUMBER,
  TABLE_FOOTER_BYTES,
  type TableFileId,
} from './table-format.ts';
import type { TableMeta, TableSettings } from './table-meta.ts';

export interface TableWriterPorts {
  readonly disk: Disk;
  readonly compressor: Compressor;
  readonly probe?: TestInstrumentationProbe;
  /** The buffer pool from which the table writer takes its write buffer. */
  readonly bufferPool?: IoBufferPool;
  /** The engine-wide Bloom filter. The table's keys are added to it, unless filters are disabled. */
  readonly keyFilter?: BlockedBloomFilter;
}

export interface TableFileIdAndTempPath extends TableFileId {
  /** The temporary path at which to write the table. No file may exist there yet. */
  readonly path: string;
}

const NO_HANDLE: BlockHandle = { offset: 0, storedBytes: 0 };

export class TableWriter {
  /** Disables compression for subsequent data blocks. Set it if the data is known to be incompressible. */
  skipsCodec = false;
  readonly #ports: TableWriterPorts;
  readonly #name: TableFileIdAndTempPath;
  readonly #settings: TableSettings;
  readonly #limits: IndexPartitionLimits;
  readonly #file: TableFile;
  readonly #data = new DataBlockBuilder();
  readonly #index = new IndexBlockBuilder();
  readonly #top = new IndexBlockBuilder();
  /**
   * Caches a DataView for each source array from which entries are copied. There are only a few such arrays, and
   * creating a new view for each entry would cost more than copying the entry.
   */
  readonly #views = new WeakMap<Uint8Array, DataView>();
  readonly #stats = emptyTableStats();
  /** Hashes of the keys in the current index partition, from which its Bloom filter is built. */
  readonly #hashes: Uint32Array;
  /** Ring positions of the same keys, for the engine-wide Bloom filter. */
  readonly #positions: Uint32Array;
  /** Planted bug: omits some keys from the Bloom filter. */
  readonly #forgetsKeys: boolean;
  #partitionEntries = 0;
  #partitionBytes = 0;
  /** The location of the most recently written data block, while that block has not yet been added to the index. */
  #unindexedBlock: BlockHandle | undefined;
  /** The stub of that block. The last block gets none, because its separator must not reach into the next table. */
  #stub: Uint8Array | undefined;
  #firstKey = new Uint8Array(0);
  readonly #lastKey = new Uint8Array(MAX_KEY_BYTES);
  readonly #lastKeyWords = dataViewOf(this.#lastKey);
  #lastKeyBytes = 0;
  #blocks = 0;
  #filterBytes = 0;
  #indexBytes = 0;
  #ended = false;

  constructor(
    ports: TableWriterPorts,
    file: TableFileIdAndTempPath,
    settings: TableSettings,
    limits: IndexPartitionLimits = INDEX_PARTITION_LIMITS,
  ) {
    assert(file.number >= 1 && file.number <= MAX_TABLE_NUMBER, 'a table number must be from 1 to 2^32 - 1');
    assert(settings.blockBytes <= MAX_TARGET_BLOCK_BYTES, 'the block size setting must not exceed 4 MiB');
    this.#ports = ports;
    this.#name = file;
    this.#settings = settings;
    this.#limits = limits;
    this.#hashes = new Uint32Array(limits.entries);
    this.#positions = new Uint32Array(limits.entries);
    this.#forgetsKeys = ports.probe?.planted('filter-false-negative') ?? false;
    this.#file = new TableFile(ports.disk, file.path, file, ports.bufferPool ?? new IoBufferPool());
  }

  /** The size of the file so far, excluding the data block that is still being built. */
  get writtenBytes(): number {
    return this.#file.endBytes;
  }

  get entries(): number {
    return this.#stats.entries;
  }

  /** Adds an entry, whose key must be above all earlier ones. The byte ranges are not retained. */
  add(
    keyBytes: Uint8Array,
    keyStart: number,
    keyEnd: number,
    recordBytes: Uint8Array,
    recordStart: number,
    recordEnd: number,
  ): void {
    const keyLength = keyEnd - keyStart;
    const recordLength = recordEnd - recordStart;
    assert(
      keyLength >= KEY_PREFIX_BYTES && keyLength <= MAX_KEY_BYTES,
      'an engine key must have a 6-byte prefix and be within the size limit',
    );
    assert(
      recordLength >= RECORD_HEADER_BYTES && recordLength <= MAX_RECORD_BYTES,
      'a record must be 32 bytes to 32 MiB long',
    );
    const common = this.#sharedWithLast(keyBytes, keyStart, keyEnd);
    const isLarge = isWorthStub(recordLength, this.#settings.blockBytes);
    const stub = isLarge ? encodeStub(keyBytes.subarray(keyStart, keyEnd), recordBytes, recordStart) : undefined;
    // A large record gets its own block, so that reading its neighbours does not read it too.
    if ((stub !== undefined || recordLength > LARGE_BUFFER_BYTES) && this.#data.entries > 0) this.#closeBlock();
    if (this.#unindexedBlock !== undefined) this.#indexBlock(keyBytes, keyStart, keyLength, common);
    this.#stub = stub;
    this.#remember(keyBytes, keyStart, keyLength, common);
    const record = this.#wordsOf(recordBytes);
    this.#data.key(this.#lastKeyWords, keyLength, common, recordLength);
    this.#data.record(record, recordStart, recordEnd);
    addEntryStats(this.#stats, keyLength, record, recordStart, recordEnd);
    const full = this.#partitionEntries >= this.#limits.entries;
    if (full || this.#data.rawBytes >= this.#settings.blockBytes) this.#closeBlock();
  }

  /** Writes the remaining blocks, then syncs and closes the file. The table must have at least one entry. */
  finish(): TableMeta {
    assert(!this.#ended && this.#stats.entries > 0, 'a table must be finished only once, and not be empty');
    const { highStamp, highExpiryMs } = this.#stats;
    assert(
      Number.isSafeInteger(highStamp) && Number.isSafeInteger(highExpiryMs),
      'stamps and expiry times must be safe integers',
    );
    if (this.#data.entries > 0) this.#closeBlock();
    this.#addIndexEntry(this.#lastKey, 0, this.#lastKeyBytes, true);
    const topIndex = this.#append(BLOCK_TYPE_TOP_INDEX, this.#top.finish());
    this.#indexBytes += topIndex.storedBytes;
    const meta = this.#meta();
    const bytes = encodeTableMeta(meta);
    // The properties block is never compressed: it records the file's size, so its own size must be known in advance.
    const properties = this.#file.appendBlock(BLOCK_TYPE_PROPERTIES, bytes, 0, this.#ports.compressor);
    this.#file.finish(topIndex, properties);
    this.#ended = true;
    return meta;
  }

  /** Closes and deletes the unfinished file. If that fails, it is deleted on the next startup. */
  abandon(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#file.close();
    removeIfPossible(this.#ports.disk, [this.#name.path]);
  }

  /** Returns the length of the prefix shared with the previous key, and asserts that the keys strictly ascend. */
  #sharedWithLast(bytes: Uint8Array, start: number, end: number): number {
    const last = this.#lastKey;
    const length = Math.min(this.#lastKeyBytes, end - start);
    let shared = 0;
    while (shared < length && last[shared] === bytes[start + shared]) shared += 1;
    const rises =
      shared < length ? (bytes[start + shared] as number) > (last[shared] as number) : end - start > this.#lastKeyBytes;
    assert(rises, 'keys must be added to a table in ascending order');
    return shared;
  }

  #wordsOf(bytes: Uint8Array): DataView {
    let words = this.#views.get(bytes);
    if (words === undefined) this.#views.set(bytes, (words = dataViewOf(bytes)));
    return words;
  }

  /**
   * Copies the key into `#lastKey`, and records its hash for the Bloom filter. The first `shared` bytes are the same as
   * in the previous key, and are not copied again.
   */
  #remember(bytes: Uint8Array, start: number, length: number, shared: number): void {
    const end = start + length;
    if (this.#stats.entries === 0) this.#firstKey = bytes.slice(start, end);
    const last = this.#lastKey;
    for (let i = shared; i < length; i += 1) last[i] = bytes[(start + i) | 0] as number;
    this.#lastKeyBytes = length;
    if (this.#settings.filterBitsPerKey > 0) {
      const hash = engineKeyHash(bytes, start, end, this.#settings);
      this.#hashes[this.#partitionEntries] = this.#forgetsKeys && (hash & 63) === 0 ? ~hash : hash;
      this.#positions[this.#partitionEntries] = readU32BigEndian(bytes, start + 2);
    }
    this.#partitionEntries += 1;
  }

  #closeBlock(): void {
    const block = this.#data.finish();
    this.#unindexedBlock = this.#append(BLOCK_TYPE_DATA, block);
    this.#blocks += 1;
    this.#partitionBytes += block.length;
    this.#data.clear();
  }

  #indexBlock(next: Uint8Array, nextStart: number, nextBytes: number, shared: number): void {
    const { offset, storedBytes } = this.#unindexedBlock as BlockHandle;
    const due = this.#partitionEntries >= this.#limits.entries || this.#partitionBytes >= this.#limits.dataBytes;
    // A large block's separator is its last key, so that seeks beyond that key do not read the block. With a shortened
    // separator, appending the stub could also make it sort above the next key.
    const isLarge = this.#stub !== undefined || storedBytes > LARGE_BUFFER_BYTES;
    const taken = isLarge ? 0 : shortSeparatorLength(this.#lastKeyBytes, shared, nextBytes);
    let separator =
      taken > 0 ? next.subarray(nextStart, nextStart + taken) : this.#lastKey.subarray(0, this.#lastKeyBytes);
    if (this.#stub !== undefined) {
      const longer = separatorWithStub(separator, this.#stub, this.#file.seed, offset);
      if (compareBytes(longer, 0, longer.length, next, nextStart, nextStart + nextBytes) < 0) separator = longer;
    }
    this.#addIndexEntry(separator, 0, separator.length, due);
  }

  /** Adds the last data block to the index with the given separator, and ends the partition if `partitionDue`. */
  #addIndexEntry(separator: Uint8Array, start: number, end: number, partitionDue: boolean): void {
    this.#index.begin();
    this.#index.handle(this.#unindexedBlock as BlockHandle);
    this.#index.separator(separator, start, end);
    this.#unindexedBlock = undefined;
    if (!partitionDue) return;
    const filter = this.#settings.filterBitsPerKey > 0 ? this.#appendFilter() : NO_HANDLE;
    const index = this.#append(BLOCK_TYPE_INDEX, this.#index.finish());
    this.#indexBytes += index.storedBytes;
    this.#top.begin();
    this.#top.handle(filter);
    this.#top.handle(index);
    this.#top.separator(separator, start, end);
    this.#index.clear();
    this.#partitionEntries = 0;
    this.#partitionBytes = 0;
  }

  #appendFilter(): BlockHandle {
    this.#ports.keyFilter?.addAll(this.#hashes, this.#positions, this.#partitionEntries);
    const filter = buildFilter(this.#hashes, this.#partitionEntries, this.#settings.filterBitsPerKey);
    // A Bloom filter is incompressible, because about half of its bits are set at random.
    const handle = this.#file.appendBlock(BLOCK_TYPE_FILTER, filter, 0, this.#ports.compressor);
    this.#filterBytes += handle.storedBytes;
    return handle;
  }

  #append(type: number, payload: Uint8Array): BlockHandle {
    assert(payload.length <= MAX_RAW_BLOCK_BYTES, 'a table block must not exceed 64 MiB');
    const codec = this.skipsCodec && type === BLOCK_TYPE_DATA ? 0 : this.#settings.codec;
    return this.#file.appendBlock(type, payload, codec, this.#ports.compressor);
  }

  #meta(): TableMeta {
    const keys = { firstKey: this.#firstKey, lastKey: this.#lastKey.slice(0, this.#lastKeyBytes) };
    const rest = tableMetaBytes(keys) + BLOCK_TRAILER_BYTES + TABLE_FOOTER_BYTES;
    return {
      number: this.#name.number,
      fileBytes: this.#file.endBytes + rest,
      ...this.#stats,
      ...keys,
      blocks: this.#blocks,
      filterBytes: this.#filterBytes,
      indexBytes: this.#indexBytes,
    };
  }
}
