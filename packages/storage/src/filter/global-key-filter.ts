/**
 * A single in-memory Bloom filter over the keys of all tables written since startup. For most keys that are in none of
 * these tables, one filter query proves that. Without this filter, a lookup must query the Bloom filters of each sorted
 * run, at a cost that grows with the number of runs.
 *
 * It is a blocked Bloom filter: all bits of a key are in one CPU cache line. Jobs that write tables add keys from their
 * own threads while the engine queries the filter. That is safe because bits are never cleared. A negative result
 * applies only to the tables whose keys were added to this filter.
 */
const LINE_BYTES = 64;
const LINE_WORDS = LINE_BYTES / 4;
const PROBES = 6;
/** Number of cache lines that `addAll` prefetches together. */
const PREFETCH_LINES = 32;
const TWO_32 = 4294967296;

/** Fraction of the node's memory for the filter. At the default 512 MiB, ten million keys get over 8 bits each. */
const MEMORY_SHARE = 1 / 32;

/**
 * The Bloom filter counts as saturated when more than this fraction of its bits are set. At this fraction its false
 * positive rate reaches 10 %.
 */
const MAX_SET = 0.68;

/**
 * The number of Bloom filter bits per live key that is enough for a low false positive rate. If a filter has that many
 * bits per live key and is saturated anyway, deleted keys are the cause, and the filter is replaced.
 */
const AMPLE_BITS_PER_KEY = 10;

export class GlobalKeyFilter {
  readonly buffer: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #lines: number;
  /** Receives the words that `prefetch` loads, so that the compiler does not eliminate the loads. */
  readonly #sink = new Int32Array(1);

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#words = new Int32Array(buffer);
    this.#lines = Math.floor(buffer.byteLength / LINE_BYTES);
  }

  static forMemory(memoryBytes: number): GlobalKeyFilter {
    const lines = Math.max(1, Math.floor((memoryBytes * MEMORY_SHARE) / LINE_BYTES));
    return new GlobalKeyFilter(new SharedArrayBuffer(lines * LINE_BYTES));
  }

  /**
   * Returns the Bloom filter to use for new tables. That is normally this filter. If keys that have since been deleted
   * have saturated this filter, returns a new, empty one. `entries` is the total number of entries in the live tables.
   */
  forEntries(entries: number): GlobalKeyFilter {
    const bits = this.buffer.byteLength * 8;
    if (entries * AMPLE_BITS_PER_KEY > bits || !this.#isSaturated) return this;
    return new GlobalKeyFilter(new SharedArrayBuffer(this.buffer.byteLength));
  }

  /** Adds the first `count` key hashes to the filter. Safe to call from several threads at once. */
  addAll(hashes: Uint32Array, count: number): void {
    for (let from = 0; from < count; from += PREFETCH_LINES) {
      const end = Math.min(count, from + PREFETCH_LINES);
      // Prefetch the filter blocks before setting their bits, because most are not in the CPU cache. The cache misses
      // of plain reads overlap, whereas those of atomic operations do not.
      for (let i = from; i < end; i += 1) this.prefetch(hashes[i] as number);
      for (let i = from; i < end; i += 1) if (!this.mayHave(hashes[i] as number)) this.add(hashes[i] as number);
    }
  }

  /**
   * Prefetches the 64-byte filter block of a key. It loads both ends of the block, because the buffer is not aligned
   * and the block may span two CPU cache lines.
   */
  prefetch(hash: number): void {
    const line = this.#lineOf(hash);
    this.#sink[0] = (this.#words[line] as number) ^ (this.#words[line + LINE_WORDS - 1] as number);
  }

  add(hash: number): void {
    const line = this.#lineOf(hash);
    let bits = mixed(hash);
    for (let probe = 0; probe < PROBES; probe += 1) {
      Atomics.or(this.#words, line + ((bits >>> 5) & (LINE_WORDS - 1)), 1 << (bits & 31));
      bits = next(bits);
    }
  }

  mayHave(hash: number): boolean {
    const words = this.#words;
    const line = this.#lineOf(hash);
    let bits = mixed(hash);
    for (let probe = 0; probe < PROBES; probe += 1) {
      if (((words[line + ((bits >>> 5) & (LINE_WORDS - 1))] as number) & (1 << (bits & 31))) === 0) return false;
      bits = next(bits);
    }
    return true;
  }

  /**
   * Whether more than the fraction `MAX_SET` of the Bloom filter's bits are set. Only the start of the filter is
   * sampled, because the hash spreads keys evenly.
   */
  get #isSaturated(): boolean {
    const words = Math.min(this.#words.length, 1024);
    let set = 0;
    for (let i = 0; i < words; i += 1) set += bitsOf(this.#words[i] as number);
    return set > MAX_SET * 32 * words;
  }

  #lineOf(hash: number): number {
    return Math.floor(((hash >>> 0) * this.#lines) / TWO_32) * LINE_WORDS;
  }
}

/**
 * Remixes the hash (MurmurHash3 finalizer) before it selects bits within a filter block. The original hash's high bits
 * select the block, and so are the same for all keys in it.
 */
function mixed(hash: number): number {
  let h = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

function next(bits: number): number {
  const h = Math.imul(bits, 0x9e3779b1);
  return h ^ (h >>> 15);
}

function bitsOf(word: number): number {
  let bits = word - ((word >>> 1) & 0x55555555);
  bits = (bits & 0x33333333) + ((bits >>> 2) & 0x33333333);
  return Math.imul((bits + (bits >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
