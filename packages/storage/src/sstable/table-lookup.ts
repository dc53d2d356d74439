/** The input and result of a point lookup in a table. One object is reused for many lookups. */
import type { BlockRequest } from '../cursor.ts';

export const KEY_NOT_IN_TABLE = 0;
export const KEY_IN_TABLE = 1;
/** The same value as the cursors' `CURSOR_NEEDS_DISK_READ`. */
export { CURSOR_NEEDS_DISK_READ } from '../cursor.ts';

export type TableFindResultCode = 0 | 1 | 2;

/** The Bloom filter's result. `none` means that there is no filter, or that the key is outside the table's range. */
export type BloomFilterVerdict = 'none' | 'absent' | 'maybe';

const NO_BYTES = new Uint8Array(0);

export class TableLookup {
  /** The engine key, including its prefix. It must not change until the lookup has finished. */
  keyBytes: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;
  /** The key's `keyHash`. */
  hash = 0;

  /**
   * The array that contains the record, set when the lookup returns `KEY_IN_TABLE`. It is the data block itself, not a
   * copy, so it is valid only as long as the `BlockSource` keeps that block in memory.
   */
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  recordEnd = 0;
  /** The block to load. Set after `CURSOR_NEEDS_DISK_READ`. */
  wants: BlockRequest | undefined = undefined;

  filterVerdict: BloomFilterVerdict = 'none';

  pointAt(keyBytes: Uint8Array, keyStart: number, keyEnd: number, hash: number): this {
    this.keyBytes = keyBytes;
    this.keyStart = keyStart;
    this.keyEnd = keyEnd;
    this.hash = hash;
    return this;
  }
}
