/**
 * Lists a memtable's keys by database (bucket) and by part. The hash ring is divided into 256 equal ranges, called
 * parts. A cursor sorts only the parts that it enters, so a seek does not sort the whole memtable.
 */
import type { Arena } from './arena.ts';
import { LazilySortedKeys } from './lazily-sorted-keys.ts';

const PART_BITS = 8;

/** Part n holds the keys whose ring position has n as its first byte. */
export const INDEX_KEY_RANGES_PER_BUCKET: number = 1 << PART_BITS;

type Parts = (LazilySortedKeys | undefined)[];

export class OrderedKeyIndex {
  /**
   * The numbers of the databases (buckets) that have keys in the memtable, in ascending order. Adding a database
   * creates a new array instead of modifying this one.
   */
  buckets: readonly number[] = [];
  readonly #arena: Arena;
  readonly #parts = new Map<number, Parts>();
  #lastBucket = -1;
  #last: Parts = [];

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  /** Returns the keys of the part that contains a position. The part is created if necessary. */
  at(bucket: number, position: number): LazilySortedKeys {
    if (bucket !== this.#lastBucket) this.#selectBucket(bucket);
    return (this.#last[position >>> (32 - PART_BITS)] ??= new LazilySortedKeys(this.#arena));
  }

  get(bucket: number, part: number): LazilySortedKeys | undefined {
    return this.#parts.get(bucket)?.[part];
  }

  #selectBucket(bucket: number): void {
    let parts = this.#parts.get(bucket);
    if (parts === undefined) {
      parts = Array.from({ length: INDEX_KEY_RANGES_PER_BUCKET }, () => undefined);
      this.#parts.set(bucket, parts);
      this.buckets = [...this.buckets, bucket].sort((a, b) => a - b);
    }
    this.#lastBucket = bucket;
    this.#last = parts;
  }
}
