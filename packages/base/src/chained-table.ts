/**
 * A hash table for entries that live for moments. A `Map` under such turnover keeps reallocating its table, and each
 * old table points to the next. Once one has left V8's young generation, every later entry is promoted too. This table
 * allocates only to change its capacity, and a removed entry is unreachable at once.
 */
export interface ChainedEntry<Entry> {
  /** A 32-bit integer. */
  readonly hash: number;
  /** The next entry of the same bucket. Only the table writes it. */
  next: Entry | undefined;
}

const MIN_BITS = 2;

/** The table does not shrink below this capacity, so that bursts of a usual size cause no allocation. */
const KEPT_BITS = 12;

/** 2^32 divided by the golden ratio, which spreads regular hashes such as counters over the buckets. */
const SPREAD = 0x9e37_79b1;

export class ChainedTable<Entry extends ChainedEntry<Entry>> {
  #bits = MIN_BITS;
  #buckets: (Entry | undefined)[] = [undefined, undefined, undefined, undefined];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The start of a chain that includes all entries with this hash. */
  chainOf(hash: number): Entry | undefined {
    return this.#buckets[this.#bucketOf(hash)];
  }

  add(entry: Entry): void {
    if (this.#size === this.#buckets.length) this.#resize(this.#bits + 1);
    this.#link(entry);
    this.#size += 1;
  }

  /** The entry must be in the table. */
  delete(entry: Entry): void {
    const bucket = this.#bucketOf(entry.hash);
    let before = this.#buckets[bucket] as Entry;
    if (before === entry) this.#buckets[bucket] = entry.next;
    else {
      while (before.next !== entry) before = before.next as Entry;
      before.next = entry.next;
    }
    entry.next = undefined;
    this.#size -= 1;
    if (this.#bits > KEPT_BITS && this.#size < this.#buckets.length / 8) this.#resize(this.#bits - 1);
  }

  /** Returns the entries in no particular order. */
  entries(): Entry[] {
    const entries: Entry[] = [];
    if (this.#size === 0) return entries;
    for (const first of this.#buckets)
      for (let entry = first; entry !== undefined; entry = entry.next) entries.push(entry);
    return entries;
  }

  #bucketOf(hash: number): number {
    return Math.imul(hash, SPREAD) >>> (32 - this.#bits);
  }

  #link(entry: Entry): void {
    const bucket = this.#bucketOf(entry.hash);
    entry.next = this.#buckets[bucket];
    this.#buckets[bucket] = entry;
  }

  #resize(bits: number): void {
    const entries = this.entries();
    this.#bits = bits;
    this.#buckets = new Array<Entry | undefined>(2 ** bits).fill(undefined);
    for (const entry of entries) this.#link(entry);
  }
}
