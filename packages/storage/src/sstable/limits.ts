/** Size limits of the table format. Readers check them before allocating. */
import { KEY_PREFIX_BYTES, ROW_KEY_EXTRA_BYTES } from '../key.ts';

/** Maximum size of an engine key: that of the row of a name of 64 KiB. */
export const MAX_KEY_BYTES: number = 64 * 1024 + KEY_PREFIX_BYTES + ROW_KEY_EXTRA_BYTES;
export const MAX_RECORD_BYTES: number = 32 * 1024 * 1024;
/** The largest `TableSettings.blockBytes`. */
export const MAX_TARGET_BLOCK_BYTES: number = 4 * 1024 * 1024;
/** Maximum uncompressed size of a block. It fits a nearly full data block plus the largest entry. */
export const MAX_RAW_BLOCK_BYTES: number = 64 * 1024 * 1024;

/** Number of entries between restart points in a data block. */
export const RESTART_INTERVAL = 16;

/** Size limits of a table's index partitions, each of which has its own filter and index block. */
export interface IndexPartitionLimits {
  readonly entries: number;
  /**
   * An index partition ends when its data blocks reach this uncompressed size, even if it has fewer than `entries`
   * entries.
   */
  readonly dataBytes: number;
}

export const INDEX_PARTITION_LIMITS: IndexPartitionLimits = { entries: 4096, dataBytes: 2 * 1024 * 1024 };

/** Minimum size of each write to a table file, except the last. */
export const MIN_TABLE_FILE_WRITE_BYTES: number = 256 * 1024;
