/**
 * A block source for a long scan on the event loop. Where the scan reads consecutive blocks of a table, it fetches a
 * large window on the thread pool, which saves a system call per block and never waits for the disk. Other blocks come
 * from `BlockStore.uncached`. By default nothing is cached. A returned block is valid only until the next `peek`.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { BlockRequest } from '../cursor.ts';
import { checkBlock, type TypedBlockHandle } from '../sstable/block-io.ts';
import type { TableIdentity, BlockSource } from '../sstable/block-source.ts';
import { BLOCK_TYPE_DATA } from '../sstable/table-format.ts';
import type { Table } from '../sstable/table.ts';
import type { BlockStore } from './block-store.ts';

const WINDOW_BYTES: number = 256 * 1024;
/** A scan reads one table of each sorted run at a time. */
const MAX_WINDOWS = 12;
/** Blocks up to this size are decompressed into a reused buffer. */
const ROOM_BYTES: number = 64 * 1024;

interface Window {
  /** Allocated on the first read. */
  bytes: Uint8Array | undefined;
  /** The file offsets of the contents. */
  start: number;
  end: number;
  /** The end of the table's last data block that the scan has received. */
  nextOffset: number;
}

export interface ScanOptions {
  /** Uses windows only while the disk is slow, or the turn's read budget is spent. */
  readonly prefersInline?: boolean;
  /** Caches the blocks that the scan uses, because they will be read again. */
  readonly fillsCache?: boolean;
}

export class ScanBlockSource implements BlockSource {
  readonly #store: BlockStore;
  readonly #compressor: Compressor;
  readonly #options: ScanOptions;
  /** The least recently filled comes first. */
  readonly #windows = new Map<TableIdentity, Window>();
  #scratch: Uint8Array | undefined;

  constructor(store: BlockStore, compressor: Compressor, options: ScanOptions = {}) {
    this.#options = options;
    this.#store = store;
    this.#compressor = compressor;
  }

  peek(owner: TableIdentity, handle: TypedBlockHandle): Uint8Array | undefined {
    const { fillsCache = false, prefersInline = false } = this.#options;
    const store = this.#store;
    const singleBlocks = fillsCache ? store : store.uncached;
    if (!fitsWindow(handle)) return singleBlocks.peek(owner, handle);
    const window = this.#windowOf(owner);
    const { bytes, start, end, nextOffset } = window;
    const blockEnd = handle.offset + handle.storedBytes;
    const isInside = bytes !== undefined && handle.offset >= start && blockEnd <= end;
    const cached = fillsCache ? store.peek(owner, handle) : undefined;
    const needsWindow = cached === undefined && !isInside && handle.offset === nextOffset;
    if (needsWindow && !(prefersInline && store.mayBlock)) return undefined;
    window.nextOffset = blockEnd;
    if (cached !== undefined || !isInside) return cached ?? singleBlocks.peek(owner, handle);
    try {
      const scratch = (this.#scratch ??= new Uint8Array(ROOM_BYTES));
      const block = checkBlock(
        bytes,
        handle.offset - start,
        blockEnd - start,
        owner,
        handle,
        this.#compressor,
        scratch,
      );
      if (fillsCache) store.keep(owner, handle, block);
      return block;
    } catch (error) {
      if (error instanceof DamageError) this.#store.onDamage?.(error);
      throw error;
    }
  }

  /**
   * Fills the window for a block that `peek` did not return. If the result is `false`, the caller must load the block
   * with `Engine.provide`, which also reports any error. Only one call may be pending.
   */
  async load({ owner, handle }: BlockRequest): Promise<boolean> {
    const window = this.#windows.get(owner);
    if (window?.nextOffset !== handle.offset || !fitsWindow(handle)) return false;
    this.#windows.delete(owner);
    this.#windows.set(owner, window);
    window.bytes ??= new Uint8Array(WINDOW_BYTES);
    window.start = window.end = handle.offset;
    try {
      window.end += await (owner as Table).file.readLater(window.bytes, 0, WINDOW_BYTES, handle.offset);
    } catch (error) {
      // The unreadable sector may lie beyond the block.
      if (!(error instanceof DiskError)) throw error;
    }
    return window.end - window.start >= handle.storedBytes;
  }

  #windowOf(owner: TableIdentity): Window {
    let window = this.#windows.get(owner);
    if (window !== undefined) return window;
    const [oldest] = this.#windows.size < MAX_WINDOWS ? [] : this.#windows;
    if (oldest !== undefined) this.#windows.delete(oldest[0]);
    window = { bytes: oldest?.[1].bytes, start: 0, end: 0, nextOffset: -1 };
    this.#windows.set(owner, window);
    return window;
  }
}

function fitsWindow({ type, storedBytes }: TypedBlockHandle): boolean {
  return type === BLOCK_TYPE_DATA && storedBytes <= WINDOW_BYTES;
}
