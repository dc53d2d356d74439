/**
 * The hash table that indexes a memtable. It stores pairs of a key's hash and a ref, which is the address of the key's
 * entry. It never interprets a ref. The pairs are kept in one typed array, using open addressing with linear probing
 * and a maximum load factor of 5/8. Deletion shifts later pairs back (Knuth 6.4 R) instead of leaving tombstones.
 */
const FIRST_CAPACITY = 16;
const MAX_FILL = 0.625;

/**
 * The minimum capacity at which a growing hash table may reuse a slot array from the pool of released arrays. Smaller
 * hash tables allocate their own. A pooled array may be much larger than they need, which would make them slow to
 * iterate.
 */
const SPARE_CAPACITY = 256;
/**
 * Maximum number of slot arrays kept for reuse. A memtable's index consists of 64 hash tables, so this is enough for
 * one memtable.
 */
const MAX_SPARES = 64;

/**
 * A read-only slot array shared by all empty hash tables. Sharing it avoids allocating one for each of the hundreds of
 * hash tables that an engine creates at startup.
 */
const NOTHING = new Uint32Array(2);

export const MIN_HASH_TABLE_BYTES: number = FIRST_CAPACITY * 2 * Uint32Array.BYTES_PER_ELEMENT;

export class MemtableHashTable {
  /**
   * The hash table's slots. Slot i has a key's hash at index 2i, and the address (ref) of its memtable entry at 2i + 1.
   * Address 0 marks an empty slot.
   */
  #pairs: Uint32Array = NOTHING;
  #mask = 0;
  #count = 0;
  readonly #spares: Uint32Array[];

  /**
   * `spares` is a pool of slot arrays left over from released hash tables. When this hash table grows, it can take a
   * large array from the pool instead of doubling its own array repeatedly, which would create garbage.
   */
  constructor(spares: Uint32Array[] = []) {
    this.#spares = spares;
  }

  /**
   * Returns this hash table's slot array to the pool for reuse, unless the array is small or mostly empty. The hash
   * table must not be used afterwards.
   */
  release(): void {
    const capacity = this.#mask + 1;
    const isFit = capacity >= SPARE_CAPACITY && this.#count > capacity / 4;
    if (isFit && this.#spares.length < MAX_SPARES) this.#spares.push(this.#pairs);
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#pairs === NOTHING ? 0 : this.#pairs.byteLength;
  }

  /** Returns the first slot to probe for `hash`. Continue with `next` until `refAt` is 0. */
  first(hash: number): number {
    return hash & this.#mask;
  }

  next(at: number): number {
    return (at + 1) & this.#mask;
  }

  /** Returns the address (ref) of the first memtable entry whose key has this hash, or 0 if there is none. */
  firstWith(hash: number): number {
    const bits = hash | 0;
    let at = this.first(bits);
    while (this.refAt(at) !== 0 && (this.hashAt(at) | 0) !== bits) at = this.next(at);
    return this.refAt(at);
  }

  /** Returns the index of the slot that holds this hash and entry address (ref), or -1 if there is none. */
  slotOf(hash: number, ref: number): number {
    for (let at = this.first(hash); this.refAt(at) !== 0; at = this.next(at)) if (this.refAt(at) === ref) return at;
    return -1;
  }

  refAt(at: number): number {
    return this.#pairs[at * 2 + 1] as number;
  }

  hashAt(at: number): number {
    return this.#pairs[at * 2] as number;
  }

  replace(at: number, ref: number): void {
    this.#pairs[at * 2 + 1] = ref;
  }

  /** Inserts a key's hash and the address (ref) of its memtable entry. This pair must not be in the hash table yet. */
  insert(hash: number, ref: number): void {
    if (this.#count + 1 > (this.#mask + 1) * MAX_FILL) this.#grow();
    this.#put(hash, ref);
    this.#count += 1;
  }

  /**
   * Empties a slot. Entries in the occupied slots that follow it are shifted back as needed, so that linear probing
   * still finds them.
   */
  remove(place: number): void {
    const pairs = this.#pairs;
    let hole = place;
    let at = place;
    for (;;) {
      at = this.next(at);
      if ((pairs[at * 2 + 1] as number) === 0) break;
      const ideal = (pairs[at * 2] as number) & this.#mask;
      // Move this entry back into the emptied slot (`hole`) only if probing from the entry's ideal slot passes through
      // that slot. Otherwise a lookup would no longer find the entry.
      if (((at - ideal) & this.#mask) >= ((at - hole) & this.#mask)) {
        pairs[hole * 2] = pairs[at * 2] as number;
        pairs[hole * 2 + 1] = pairs[at * 2 + 1] as number;
        hole = at;
      }
    }
    pairs[hole * 2] = 0;
    pairs[hole * 2 + 1] = 0;
    this.#count -= 1;
  }

  /** Returns the addresses (refs) of all memtable entries in this hash table, unsorted. */
  refs(): Uint32Array {
    const refs = new Uint32Array(this.#count);
    let found = 0;
    for (let at = 1; at < this.#pairs.length; at += 2) {
      const ref = this.#pairs[at] as number;
      if (ref === 0) continue;
      refs[found] = ref;
      found += 1;
    }
    return refs;
  }

  #put(hash: number, ref: number): void {
    let at = this.first(hash);
    while (this.refAt(at) !== 0) at = this.next(at);
    this.#pairs[at * 2] = hash;
    this.#pairs[at * 2 + 1] = ref;
  }

  #grow(): void {
    const old = this.#pairs;
    const capacity = Math.max(FIRST_CAPACITY, old.length);
    const spare = capacity === SPARE_CAPACITY ? this.#spares.pop() : undefined;
    this.#pairs = spare?.fill(0) ?? new Uint32Array(capacity * 2);
    this.#mask = this.#pairs.length / 2 - 1;
    for (let at = 0; at < old.length; at += 2) {
      const ref = old[at + 1] as number;
      if (ref !== 0) this.#put(old[at] as number, ref);
    }
  }
}
