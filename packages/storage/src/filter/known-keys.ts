/**
 * One filter in memory over the keys of all tables that were written since the start: most new keys are told from it with one look, however
 * many runs there are. Each run has filters of its own, which are blocks like others, and to ask every run costs the more the
 * more there are.
 *
 * A Bloom filter whose bits for a key lie in one line of the processor's cache. Jobs that write tables add keys, in their threads, and the
 * engine asks: bits are only ever set. `false` only when no table has the key that was written with this filter.
 */
const LINE_BYTES = 64;
const LINE_WORDS = LINE_BYTES / 4;
const PROBES = 6;
/** So many lines are fetched at a time. */
const SIDE_BY_SIDE = 32;
const TWO_32 = 4294967296;

/** Of the memory that a node is given. At the usual 512 MiB that is a byte and more a key for ten million keys. */
const MEMORY_SHARE = 1 / 32;

/** With more bits set it lets every tenth key pass. */
const MAX_SET = 0.68;

/** So many bits a key are plenty: with fewer keys in tables it is crowded by such as are gone. */
const PLENTY_BITS = 10;

export class KnownKeys {
  readonly buffer: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #lines: number;
  /** Takes the words that `prefetch` loads, so that the compiler keeps the loads. */
  readonly #sink = new Int32Array(1);

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#words = new Int32Array(buffer);
    this.#lines = Math.floor(buffer.byteLength / LINE_BYTES);
  }

  static forMemory(memoryBytes: number): KnownKeys {
    const lines = Math.max(1, Math.floor((memoryBytes * MEMORY_SHARE) / LINE_BYTES));
    return new KnownKeys(new SharedArrayBuffer(lines * LINE_BYTES));
  }

  /** For tables with so many entries: this one, or a fresh one where keys that are gone crowd it. */
  forEntries(entries: number): KnownKeys {
    const bits = this.buffer.byteLength * 8;
    if (entries * PLENTY_BITS > bits || !this.#isCrowded) return this;
    return new KnownKeys(new SharedArrayBuffer(this.buffer.byteLength));
  }

  /** Several threads may add at a time. */
  addAll(hashes: Uint32Array, count: number): void {
    for (let from = 0; from < count; from += SIDE_BY_SIDE) {
      const end = Math.min(count, from + SIDE_BY_SIDE);
      // Mostly a key's line is in no cache. Atomic operations wait for one another; plain reads, which come first, do not.
      for (let i = from; i < end; i += 1) this.prefetch(hashes[i] as number);
      for (let i = from; i < end; i += 1) if (!this.mayHave(hashes[i] as number)) this.add(hashes[i] as number);
    }
  }

  /** Begins to load a key's line. Both of its ends, because the buffer is not aligned to the processor's lines. */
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

  /** Whether so many bits are set that it tells little. Looks at a part of it: a hash spreads keys evenly. */
  get #isCrowded(): boolean {
    const words = Math.min(this.#words.length, 1024);
    let set = 0;
    for (let i = 0; i < words; i += 1) set += bitsOf(this.#words[i] as number);
    return set > MAX_SET * 32 * words;
  }

  #lineOf(hash: number): number {
    return Math.floor(((hash >>> 0) * this.#lines) / TWO_32) * LINE_WORDS;
  }
}

/** The finish of MurmurHash3: the line took the high bits of the hash, and keys of one line differ in all of these. */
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
