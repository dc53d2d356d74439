/**
 * An in-memory Bloom filter over the keys of many tables. For most keys that are in none of them, one query proves
 * that. Without it, a lookup must query the Bloom filters of each sorted run, at a cost that grows with their number.
 *
 * A Bloom filter cannot be resized without its keys, so this one grows by adding segments. Jobs add keys to the newest
 * segment, and a query checks all of them. Each segment is twice as large as all earlier ones, so there are few.
 *
 * Invariants:
 * 1. No bit is cleared and no segment is removed. The keys of deleted records go only when the filter is replaced.
 * 2. A negative result applies only to the tables whose keys were all added (`Table.keyFilter`).
 * 3. The segments together never grow beyond `maxBytes`.
 */
import { BlockedBloomFilter, FILTER_BLOCK_BYTES } from './blocked-bloom-filter.ts';

/** The filter grows to keep this many bits per table entry, at which a segment has 0.1 % false positives. */
const BITS_PER_ENTRY = 16;

/** With fewer bits per entry, a filter over all tables would have too many false positives to be worth its memory. */
const MIN_BITS_PER_ENTRY = 4;

/** Fractions of set bits at which a segment has 10 % and 50 % false positives. */
const SATURATED_SHARE = 0.68;
const USELESS_SHARE = 0.89;

/** Older versions of Node cannot allocate much larger arrays. */
const MAX_SEGMENT_BYTES: number = 2 ** 32;

export interface GlobalKeyFilterLimits {
  /** Minimum size of a segment. */
  readonly minBytes: number;
  /** May change over time. The filter keeps the memory that it has. */
  readonly maxBytes: number;
}

export class GlobalKeyFilter {
  readonly #limits: GlobalKeyFilterLimits;
  readonly #segments: BlockedBloomFilter[] = [];
  #sizeBytes = 0;

  /** The filter takes no memory until `reserve` is called. */
  constructor(limits: GlobalKeyFilterLimits) {
    this.#limits = limits;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The memory of the `BlockedBloomFilter` to which a job adds keys. Call `reserve` first. */
  get buffer(): SharedArrayBuffer {
    return (this.#segments.at(-1) as BlockedBloomFilter).buffer;
  }

  /** Whether the filter may grow large enough for this many entries. If not, it covers only the newest tables. */
  canCover(entries: number): boolean {
    return entries * MIN_BITS_PER_ENTRY <= Math.max(this.#limits.maxBytes, this.#sizeBytes) * 8;
  }

  /** Grows the filter, within its limit, so that it has room for a total of this many entries. */
  reserve(entries: number): void {
    const neededBytes = bytesFor(entries);
    if (this.#sizeBytes > 0 && neededBytes <= this.#sizeBytes) return;
    const { minBytes, maxBytes } = this.#limits;
    const leftBytes = maxBytes - this.#sizeBytes;
    if (leftBytes < minBytes) return;
    const bytes = Math.max(minBytes, 2 * this.#sizeBytes, neededBytes);
    // Leave no remainder that is smaller than this segment: as the last segment, it would overflow too soon.
    const fittedBytes = Math.min(2 * bytes > leftBytes ? leftBytes : bytes, MAX_SEGMENT_BYTES);
    const blocks = Math.floor(fittedBytes / FILTER_BLOCK_BYTES);
    if (blocks === 0) return;
    this.#segments.push(new BlockedBloomFilter(new SharedArrayBuffer(blocks * FILTER_BLOCK_BYTES)));
    this.#sizeBytes += blocks * FILTER_BLOCK_BYTES;
  }

  /**
   * Returns an empty filter to replace this one, if any segment has too many false positives. Deleted keys cause that,
   * and so does an import, whose size is not known in advance. `entries` is the number of entries in the live tables
   * that the filter covers. If they need more memory than it has, it is replaced only when it has become useless.
   */
  replacement(entries: number): GlobalKeyFilter | undefined {
    const maxShare = bytesFor(entries) > this.#sizeBytes ? USELESS_SHARE : SATURATED_SHARE;
    return this.#segments.some(({ setShare }) => setShare > maxShare) ? new GlobalKeyFilter(this.#limits) : undefined;
  }

  /** Loads a key's bits into the CPU cache, ahead of `mayHave`. */
  prefetch(hash: number): void {
    const segments = this.#segments;
    for (let i = 0; i < segments.length; i += 1) (segments[i] as BlockedBloomFilter).prefetch(hash);
  }

  mayHave(hash: number, position: number): boolean {
    const segments = this.#segments;
    for (let i = segments.length - 1; i >= 0; i -= 1) {
      if ((segments[i] as BlockedBloomFilter).mayHave(hash, position)) return true;
    }
    return false;
  }
}

function bytesFor(entries: number): number {
  return (entries * BITS_PER_ENTRY) / 8;
}
