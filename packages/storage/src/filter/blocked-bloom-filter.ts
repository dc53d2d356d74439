/**
 * A Bloom filter in shared memory that keeps all bits of a key in one 64-byte block, so that a query costs about one
 * CPU cache miss. Jobs add keys from their own threads while the engine queries the filter. That is safe because bits
 * are never cleared.
 *
 * A key is given by its hash and its ring position. The 32-bit hash alone would not do: among 100 million keys, 2 % of
 * all absent keys have the hash of a present one, however large the filter is.
 */
import { onesInWord } from '@torc/base/bit-count';
import { mix32 } from '@torc/base/hash';

export const FILTER_BLOCK_BYTES = 64;
const BLOCK_WORDS = FILTER_BLOCK_BYTES / 4;
const PROBES = 6;
/** Number of blocks that `addAll` prefetches together. */
const PREFETCH_BLOCKS = 32;
const SAMPLED_WORDS = 1024;
const TWO_32 = 4294967296;

export class BlockedBloomFilter {
  readonly buffer: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #blocks: number;
  /** Receives the words that `prefetch` loads, so that the compiler does not eliminate the loads. */
  readonly #sink = new Int32Array(1);

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#words = new Int32Array(buffer);
    this.#blocks = Math.floor(buffer.byteLength / FILTER_BLOCK_BYTES);
  }

  /** Adds the first `count` keys. Safe to call from several threads at once. */
  addAll(hashes: Uint32Array, positions: Uint32Array, count: number): void {
    for (let from = 0; from < count; from += PREFETCH_BLOCKS) {
      const end = Math.min(count, from + PREFETCH_BLOCKS);
      // Prefetch the blocks before setting their bits, because most are not in the CPU cache. The cache misses of plain
      // reads overlap, whereas those of atomic operations do not.
      for (let i = from; i < end; i += 1) this.prefetch(hashes[i] as number);
      for (let i = from; i < end; i += 1) this.#add(hashes[i] as number, positions[i] as number);
    }
  }

  /** Loads both ends of a key's block, because the buffer is not aligned and the block may span two CPU cache lines. */
  prefetch(hash: number): void {
    const block = this.#blockOf(hash);
    this.#sink[0] = (this.#words[block] as number) ^ (this.#words[block + BLOCK_WORDS - 1] as number);
  }

  mayHave(hash: number, position: number): boolean {
    const words = this.#words;
    const block = this.#blockOf(hash);
    let bits = mix32(hash ^ position) | 0;
    for (let probe = 0; probe < PROBES; probe += 1) {
      if (((words[block + ((bits >>> 5) & (BLOCK_WORDS - 1))] as number) & (1 << (bits & 31))) === 0) return false;
      bits = next(bits);
    }
    return true;
  }

  /**
   * The fraction of bits that are set. Only the start of the filter is sampled, because the hash spreads keys evenly.
   */
  get setShare(): number {
    const words = Math.min(this.#words.length, SAMPLED_WORDS);
    let set = 0;
    for (let i = 0; i < words; i += 1) set += onesInWord(this.#words[i] as number);
    return set / (32 * words);
  }

  #add(hash: number, position: number): void {
    const words = this.#words;
    const block = this.#blockOf(hash);
    let bits = mix32(hash ^ position) | 0;
    for (let probe = 0; probe < PROBES; probe += 1) {
      const at = block + ((bits >>> 5) & (BLOCK_WORDS - 1));
      const bit = 1 << (bits & 31);
      if (((words[at] as number) & bit) === 0) Atomics.or(words, at, bit);
      bits = next(bits);
    }
  }

  #blockOf(hash: number): number {
    return Math.floor(((hash >>> 0) * this.#blocks) / TWO_32) * BLOCK_WORDS;
  }
}

function next(bits: number): number {
  const h = Math.imul(bits, 0x9e3779b1);
  return h ^ (h >>> 15);
}
