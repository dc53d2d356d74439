/**
 * A cursor iterates over entries in key order, without allocating an object per entry.
 *
 * Contract:
 * - A move returns `CURSOR_AT_ENTRY`, `CURSOR_AT_END` or `CURSOR_NEEDS_DISK_READ`. After `CURSOR_NEEDS_DISK_READ` the
 *   position is unchanged: load the block in `wants`, pass it to `provide`, and repeat the call with the same
 *   arguments. Each repetition makes progress.
 * - A snapshot's cursor also returns `CURSOR_NEEDS_DISK_READ` to pause a long sort. `wants` is then undefined.
 * - At an entry, the fields locate its engine key (`key.ts`) and its record. They are valid until the next call.
 * - Keys are unique and in byte order. A cursor is `CURSOR_AT_END` before its first `seek`, and from its end to the
 *   next `seek`.
 *
 * Each cursor that wraps other cursors deliberately repeats the forwarding getters. In a shared base class they were
 * megamorphic, and made scans use about 10 % more CPU.
 */
import type { BlockHandle, TableIdentity } from './sstable/block-source.ts';

export const CURSOR_AT_END = 0;
export const CURSOR_AT_ENTRY = 1;
export const CURSOR_NEEDS_DISK_READ = 2;

export type CursorResultCode = typeof CURSOR_AT_END | typeof CURSOR_AT_ENTRY | typeof CURSOR_NEEDS_DISK_READ;

/** A block that a cursor or a lookup needs and that is not in memory. */
export interface BlockRequest {
  readonly owner: TableIdentity;
  readonly handle: BlockHandle;
}

export interface Cursor {
  readonly keyBytes: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly recordBytes: Uint8Array;
  readonly recordStart: number;
  readonly recordEnd: number;
  /** The block to load. Set after `CURSOR_NEEDS_DISK_READ`. */
  readonly wants: BlockRequest | undefined;
  /** Moves to the first entry at or above the key. */
  seek(key: Uint8Array, start: number, end: number): CursorResultCode;
  next(): CursorResultCode;
  /**
   * Gives the cursor the block that it requested in `wants`. The block must be verified and decompressed, and its bytes
   * must not change while the cursor may be using them.
   */
  provide(block: Uint8Array): void;
}
