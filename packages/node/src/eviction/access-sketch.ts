/**
 * Records when and how often keys were read, in a 4-way set-associative table of fixed size. A slot holds a 24-bit
 * fingerprint instead of the key. A new key replaces the entry of its set with the highest idle time per read, so a
 * table with fewer slots than there are keys keeps the popular ones.
 *
 * As in TinyLFU, misses are counted too. A key that is requested again after its eviction thus keeps its read count.
 * Under an LFU policy, a write counts as a read.
 */
import { hash32, murmurFinalize } from '@torc/base/hash';

const WAYS = 4;
/** A slot has two 32-bit words: the time of the last read in ticks, and `fingerprint << 8 | read count`. */
const SET_WORDS: number = 2 * WAYS;
const MAX_READS = 255;

/** Ticks have 32 bits, so the age of an entry is ambiguous after 198 days. */
const TICK_MS = 4;

export class AccessSketch {
  /** The result of the last `find`: the number of reads, or 0 for an unknown key. */
  reads = 0;
  /** The result of the last `find`: the time since the last read, or Infinity for an unknown key. */
  idleMs: number = Infinity;
  readonly #words: Int32Array;
  readonly #sets: number;
  readonly #seed: number;
  #fingerprint = 0;

  constructor(sizeBytes: number, seed: number) {
    this.#sets = Math.max(1, Math.floor(sizeBytes / (4 * SET_WORDS)));
    this.#words = new Int32Array(this.#sets * SET_WORDS);
    this.#seed = seed;
  }

  get sizeBytes(): number {
    return this.#words.byteLength;
  }

  /** Counts a read. The previous count is first halved for each `halfLifeMs` that has passed since the last read. */
  add(db: number, bytes: Uint8Array, start: number, end: number, nowMs: number, halfLifeMs: number): void {
    const words = this.#words;
    const first = this.#aim(db, bytes, start, end);
    const now = tickOf(nowMs);
    let at = this.#slotIn(first);
    let reads = 0;
    if (at < 0) at = this.#coldestIn(first, now);
    else {
      const halvings = Math.min(8, (ticksSince(words[at] as number, now) * TICK_MS) / halfLifeMs);
      reads = ((words[at + 1] as number) & MAX_READS) >>> halvings;
    }
    words[at] = now;
    words[at + 1] = (this.#fingerprint << 8) | Math.min(reads + 1, MAX_READS);
  }

  /** Looks a key up, and stores the result in `reads` and `idleMs`. */
  find(db: number, bytes: Uint8Array, start: number, end: number, nowMs: number): void {
    const at = this.#slotIn(this.#aim(db, bytes, start, end));
    this.reads = at < 0 ? 0 : (this.#words[at + 1] as number) & MAX_READS;
    this.idleMs = at < 0 ? Infinity : ticksSince(this.#words[at] as number, tickOf(nowMs)) * TICK_MS;
  }

  /** Hashes the key, sets `#fingerprint` (never 0, which marks an empty slot), and returns the offset of its set. */
  #aim(db: number, bytes: Uint8Array, start: number, end: number): number {
    const hash = hash32(bytes, start, end, this.#seed ^ db) >>> 0;
    this.#fingerprint = murmurFinalize(hash, 1) >>> 8 || 1;
    return (hash % this.#sets) * SET_WORDS;
  }

  #slotIn(first: number): number {
    for (let at = first; at < first + SET_WORDS; at += 2) {
      if ((this.#words[at + 1] as number) >>> 8 === this.#fingerprint) return at;
    }
    return -1;
  }

  #coldestIn(first: number, now: number): number {
    let [coldestAt, highest] = [first, -1];
    for (let at = first; at < first + SET_WORDS; at += 2) {
      const reads = (this.#words[at + 1] as number) & MAX_READS;
      if (reads === 0) return at;
      const coldness = (ticksSince(this.#words[at] as number, now) + 1) / reads;
      if (coldness <= highest) continue;
      coldestAt = at;
      highest = coldness;
    }
    return coldestAt;
  }
}

function tickOf(ms: number): number {
  return (ms / TICK_MS) | 0;
}

function ticksSince(tick: number, now: number): number {
  return (now - tick) >>> 0;
}
