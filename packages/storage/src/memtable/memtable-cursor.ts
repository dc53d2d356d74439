/**
 * Iterates over a memtable in key order.
 *
 * The memtable is a hash table, so its keys must be sorted first. This is done lazily, when the cursor enters a part
 * (`ordered-key-index.ts`).
 *
 * A cursor without a snapshot shows the newest versions. It may miss keys that are added after its seek. A cursor with
 * a snapshot shows that snapshot's versions and is valid until the snapshot is closed.
 */
import { assert } from '@torc/base/assert';
import { compareBytes } from '@torc/base/bytes';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '../cursor.ts';
import { KEY_PREFIX_BYTES } from '../key.ts';
import { offsetOfArenaRef, prefetchHeaders } from './arena.ts';
import { ENTRY_HEADER_BYTES, KEY_LENGTH_MASK, REPLACED_OR_ROLLED_BACK_FLAG } from './entry-layout.ts';
import { INDEX_KEY_RANGES_PER_BUCKET } from './ordered-key-index.ts';
import type { Memtable } from './memtable.ts';
import type { LazilySortedKeys } from './lazily-sorted-keys.ts';

/** Entries lie in the order of their writes, so each step would otherwise wait for a cache miss. */
const PREFETCHED_ENTRIES = 16;

/** A cursor with a filter still returns one entry in this many, so that the time of a step is bounded. */
const MAX_FILTERED_RUN = 32;

/**
 * Lets a cursor omit keys whose names lack a prefix. Older versions of those keys may then appear from other sources,
 * so the reader must ignore all keys without the prefix. The reader may shorten the prefix before a seek.
 */
export interface NameFilter {
  prefix: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);
const NO_REFS = new Uint32Array(0);

export class MemtableCursor implements Cursor {
  keyBytes: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  recordEnd = 0;
  readonly wants: BlockRequest | undefined = undefined;
  /** The number (low 32 bits only) of the log batch that wrote the current entry. */
  batch = 0;
  readonly #memtable: Memtable;
  readonly #mayPause: boolean;
  readonly #filter: NameFilter | undefined;
  /** The number of keys that each part had when the cursor began to sort it, so that new keys cannot prolong that. */
  #neededKeys: Map<LazilySortedKeys, number> | undefined;
  readonly #snapshotBatch: number;
  /**
   * The numbers of the databases (buckets) that had keys in the memtable at the last seek. The list is not updated
   * between seeks. A database that appears later holds only writes newer than the cursor's snapshot, which the cursor
   * must not return.
   */
  #buckets: readonly number[] = [];
  #bucketIndex = 0;
  #part = 0;
  #refs: Uint32Array = NO_REFS;
  #index = 0;
  /** The entries of the part below this index have been prefetched. */
  #prefetchedEnd = 0;
  #isPositioned = false;

  /**
   * `snapshotBatch` is the newest log batch whose writes the cursor may see. Pass -1 to see all writes. If `mayPause`
   * is set, the cursor returns `CURSOR_NEEDS_DISK_READ`, without wanting a block, between the slices of a long sort. It
   * may then miss any key that is added after its creation.
   */
  constructor(memtable: Memtable, snapshotBatch = -1, mayPause = false, filter?: NameFilter) {
    this.#filter = filter;
    this.#memtable = memtable;
    this.#snapshotBatch = snapshotBatch;
    this.#mayPause = mayPause;
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    return this.#position(key, start, end) ? this.#advanceToVisible() : CURSOR_NEEDS_DISK_READ;
  }

  next(): CursorResultCode {
    if (!this.#isPositioned) return CURSOR_AT_END;
    this.#index += 1;
    return this.#advanceToVisible();
  }

  provide(): void {
    assert(false, 'a memtable cursor never requests a block');
  }

  /** Positions the cursor before the first entry at or above the key. Returns false if it has paused instead. */
  #position(key: Uint8Array, start: number, end: number): boolean {
    this.#isPositioned = true;
    const { buckets } = this.#memtable.orderedKeys;
    this.#buckets = buckets;
    // Read the database (bucket) number from the key's first two bytes. A seek key may be shorter than that, in which
    // case the missing bytes count as zero.
    const high8 = end > start ? (key[start] as number) : 0;
    const bucket = (high8 << 8) | (end - start >= 2 ? (key[start + 1] as number) : 0);
    let index = 0;
    while (index < buckets.length && (buckets[index] as number) < bucket) index += 1;
    if (buckets[index] !== bucket) return this.#enter(index, 0);
    // The first byte of the key's ring position selects the part.
    if (!this.#enter(index, end - start > 2 ? (key[start + 2] as number) : 0)) return false;
    let [low, high] = [0, this.#refs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compareKey(this.#refs[middle] as number, key, start, end) < 0) low = middle + 1;
      else high = middle;
    }
    this.#index = low;
    return true;
  }

  /** Positions the cursor before the first entry of a bucket's part. Returns false if it has paused instead. */
  #enter(bucketIndex: number, part: number): boolean {
    const keys = this.#memtable.orderedKeys.get(this.#buckets[bucketIndex] ?? -1, part);
    if (keys !== undefined && keys.sorted.length < keys.count && !this.#sort(keys)) return false;
    this.#bucketIndex = bucketIndex;
    this.#part = part;
    this.#refs = keys?.sorted ?? NO_REFS;
    this.#index = 0;
    this.#prefetchedEnd = 0;
    return true;
  }

  #sort(keys: LazilySortedKeys): boolean {
    if (!this.#mayPause) {
      while (!keys.sortSome(keys.count));
      return true;
    }
    this.#neededKeys ??= new Map();
    return keys.sortSome(this.#neededKeys.getOrInsert(keys, keys.count));
  }

  #advanceToVisible(): CursorResultCode {
    const prefix = this.#filter?.prefix ?? NO_BYTES;
    for (let omitted = 0; ;) {
      for (; this.#index < this.#refs.length; this.#index += 1) {
        if (this.#index >= this.#prefetchedEnd) this.#prefetch();
        if (omitted < MAX_FILTERED_RUN && prefix.length > 0 && !this.#hasPrefix(prefix)) omitted += 1;
        else if (this.#loadEntry()) return CURSOR_AT_ENTRY;
      }
      if (this.#bucketIndex >= this.#buckets.length) {
        this.#isPositioned = false;
        return CURSOR_AT_END;
      }
      const isLastPart = this.#part + 1 === INDEX_KEY_RANGES_PER_BUCKET;
      const hasEntered = isLastPart
        ? this.#enter(this.#bucketIndex + 1, 0)
        : this.#enter(this.#bucketIndex, this.#part + 1);
      if (!hasEntered) return CURSOR_NEEDS_DISK_READ;
    }
  }

  #prefetch(): void {
    this.#prefetchedEnd = Math.min(this.#index + PREFETCHED_ENTRIES, this.#refs.length);
    prefetchHeaders(this.#memtable.arena.chunks, this.#refs, this.#index, this.#prefetchedEnd);
  }

  /** A shorter name may pass, because the bytes of its record follow it. */
  #hasPrefix(prefix: Uint8Array): boolean {
    const ref = this.#refs[this.#index] as number;
    const bytes = this.#memtable.bytesOf(ref);
    const nameAt = offsetOfArenaRef(ref) + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES;
    for (let i = 0; i < prefix.length; i += 1) if (bytes[nameAt + i] !== prefix[i]) return false;
    return true;
  }

  /**
   * Sets the cursor's key and record fields to the entry at `#index`. Returns false if the key was first written after
   * the cursor's snapshot was taken, or if its only write was undone.
   */
  #loadEntry(): boolean {
    const table = this.#memtable;
    let ref = this.#refs[this.#index] as number;
    let words = table.wordsOf(ref);
    // Nearly always, the listed entry is its key's newest, and the snapshot sees it.
    const isReplaced = (words.getUint8(offsetOfArenaRef(ref) + 11) & REPLACED_OR_ROLLED_BACK_FLAG) !== 0;
    const isNewer = ((words.getInt32(offsetOfArenaRef(ref) + 4, true) - this.#snapshotBatch) | 0) > 0;
    if (isReplaced || (isNewer && this.#snapshotBatch >= 0)) {
      ref = this.#visibleVersionOf(ref);
      if (ref === 0) return false;
      words = table.wordsOf(ref);
    }
    const at = offsetOfArenaRef(ref);
    const bytes = table.bytesOf(ref);
    this.batch = words.getUint32(at + 4, true);
    if (this.keyBytes !== bytes) this.keyBytes = this.recordBytes = bytes;
    this.keyStart = at + ENTRY_HEADER_BYTES;
    this.keyEnd = this.recordStart = this.keyStart + (words.getInt32(at + 8, true) & KEY_LENGTH_MASK);
    this.recordEnd = this.keyEnd + words.getInt32(at + 12, true);
    return true;
  }

  /** Returns 0 if the snapshot sees no entry of the key. */
  #visibleVersionOf(listed: number): number {
    const newest = this.#memtable.newestOf(listed);
    if (newest === 0) return 0;
    this.#refs[this.#index] = newest;
    return this.#snapshotBatch < 0 ? newest : this.#memtable.visibleAt(newest, this.#snapshotBatch);
  }

  #compareKey(ref: number, key: Uint8Array, start: number, end: number): number {
    const table = this.#memtable;
    return compareBytes(table.bytesOf(ref), table.keyAt(ref), table.recordAt(ref), key, start, end);
  }
}
