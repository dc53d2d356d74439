/** A table's metadata, which is stored both in its properties block and in the manifest. */
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';

export interface TableMeta {
  /**
   * The table's number, from which `tableName` derives its file name. It is unique within a data directory and is never
   * reused.
   */
  readonly number: number;
  readonly fileBytes: number;
  readonly entries: number;
  /**
   * Unused and always 0. It remains because the table and manifest formats and the output of `torc inspect` include it.
   */
  readonly parts: number;
  /**
   * Number of entries that are tombstones. If an entry has concurrent versions, only the winning version is considered.
   */
  readonly tombstones: number;
  /** Number of entries whose winning version has an expiry time. */
  readonly expiring: number;
  /** The lowest and highest engine key. */
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
  /**
   * The lowest and highest hybrid logical clock timestamp of the table's entries. If an entry has concurrent versions,
   * only the winning version is considered.
   */
  readonly lowStamp: number;
  readonly highStamp: number;
  /**
   * The earliest and latest expiry time of the table's entries, in ms since 1970. Both are 0 if no entry expires. If an
   * entry has concurrent versions, only the winning version is considered.
   */
  readonly lowExpiryMs: number;
  readonly highExpiryMs: number;
  /**
   * `keyBytes` is the total uncompressed size of the table's keys, including their prefixes. `recordBytes` is that of
   * its records.
   */
  readonly keyBytes: number;
  readonly recordBytes: number;
  readonly blocks: number;
  readonly filterBytes: number;
  readonly indexBytes: number;
}

/** The numeric fields of `TableMeta`, in the order in which the properties block and the manifest store them. */
export const NUMERIC_META_FIELDS = [
  'number',
  'fileBytes',
  'entries',
  'parts',
  'tombstones',
  'expiring',
  'lowStamp',
  'highStamp',
  'lowExpiryMs',
  'highExpiryMs',
  'keyBytes',
  'recordBytes',
  'blocks',
  'filterBytes',
  'indexBytes',
] as const;

export type NumericTableMeta = Record<(typeof NUMERIC_META_FIELDS)[number], number>;

/** Settings for writing a table. Readers do not need to know the block size, filter size or codec. */
export interface TableSettings {
  /** Target size of a data block, before compression. */
  readonly blockBytes: number;
  /** Bloom filter bits per key, or 0 to write no filter. */
  readonly filterBitsPerKey: number;
  /** The codec (`@torc/base/ports/compressor`). A block that does not shrink by an eighth is stored uncompressed. */
  readonly codec: 0 | 1 | 2;
  /**
   * `hashKey0` and `hashKey1` together form the secret seed with which keys are hashed for the Bloom filters (see
   * `keyHash`). Each data directory has its own seed.
   */
  readonly hashKey0: number;
  readonly hashKey1: number;
}

/** Whether the table's average block is larger than `LARGE_BUFFER_BYTES`. */
export function hasLargeBlocks({ recordBytes, blocks }: TableMeta): boolean {
  return recordBytes > blocks * LARGE_BUFFER_BYTES;
}
