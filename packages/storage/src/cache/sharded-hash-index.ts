/**
 * A cache's hash index, sharded into 64 `MemtableHashTable`s by the top bits of the hash. Sharding keeps each rehash
 * short, even in a large cache. A shard that has become mostly empty can be shrunk.
 */
import { MemtableHashTable, MIN_HASH_TABLE_BYTES } from '../memtable/memtable-hash-table.ts';

const TABLE_BITS = 6;
const PAIR_BYTES = 8;

/** A shard of the hash index is shrunk when its load factor falls below this. */
const SHRINK_BELOW = 1 / 8;

export class ShardedHashIndex {
  readonly #tables: MemtableHashTable[] = [];
  #bytes = 0;
  #nextToShrink = 0;

  constructor() {
    this.clear();
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the shard for `hash`, which is a u32. */
  tableOf(hash: number): MemtableHashTable {
    return this.#tables[hash >>> (32 - TABLE_BITS)] as MemtableHashTable;
  }

  /** Inserts a (hash, ref) pair, which must not be present. */
  insert(hash: number, ref: number): void {
    const table = this.tableOf(hash);
    const before = table.bytes;
    table.insert(hash, ref);
    this.#bytes += table.bytes - before;
  }

  /** Returns the position of the (hash, ref) entry within its shard, `tableOf(hash)`, or -1 if it is absent. */
  slotOf(hash: number, ref: number): number {
    return this.tableOf(hash).slotOf(hash, ref);
  }

  clear(): void {
    this.#bytes = 0;
    for (let i = 0; i < 1 << TABLE_BITS; i += 1) this.#tables[i] = new MemtableHashTable();
  }

  /** Checks the next shard in round-robin order, and shrinks it if it is mostly empty. */
  shrinkNext(): void {
    const index = this.#nextToShrink;
    this.#nextToShrink = (index + 1) % this.#tables.length;
    const old = this.#tables[index] as MemtableHashTable;
    if (old.bytes <= MIN_HASH_TABLE_BYTES || old.count * PAIR_BYTES >= old.bytes * SHRINK_BELOW) return;
    const fresh = new MemtableHashTable();
    for (let at = 0; at < old.bytes / PAIR_BYTES; at += 1) {
      if (old.refAt(at) !== 0) fresh.insert(old.hashAt(at), old.refAt(at));
    }
    this.#tables[index] = fresh;
    this.#bytes += fresh.bytes - old.bytes;
  }

  /** Shrinks every shard of the hash index that is mostly empty. */
  shrink(): void {
    for (let i = 0; i < this.#tables.length; i += 1) this.shrinkNext();
  }
}
