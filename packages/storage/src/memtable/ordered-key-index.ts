/**
 * Lists a memtable's keys by database (bucket) and by part. The hash ring is divided into 256 equal ranges, called
 * parts. A cursor sorts only the parts that it enters, so a seek does not sort the whole memtable.
 *
 * A listing in name order copies the parts' new keys to a second list, so that writes need not maintain that one.
 */
import type { Arena } from './arena.ts';
import { LazilySortedKeys } from './lazily-sorted-keys.ts';

const PART_BITS = 8;

/** Part n holds the keys whose ring position has n as its first byte. */
export const INDEX_KEY_RANGES_PER_BUCKET: number = 1 << PART_BITS;

type Parts = (LazilySortedKeys | undefined)[];

interface KeysByName {
  readonly keys: LazilySortedKeys;
  /** The number of keys that have been copied from each part. */
  readonly copied: Uint32Array;
  /** The value of `OrderedKeyIndex.#edits` at the last copy. */
  edits: number;
}

export class OrderedKeyIndex {
  /**
   * The numbers of the databases (buckets) that have keys in the memtable, in ascending order. Adding a database
   * creates a new array instead of modifying this one.
   */
  buckets: readonly number[] = [];
  readonly #arena: Arena;
  readonly #parts = new Map<number, Parts>();
  readonly #byName = new Map<number, KeysByName>();
  /** Counts the calls of `at`, which precede each change of a part. */
  #edits = 0;
  #lastBucket = -1;
  #last: Parts = [];

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  /** Returns the keys of the part that contains a position. The part is created if necessary. */
  at(bucket: number, position: number): LazilySortedKeys {
    this.#edits += 1;
    if (bucket !== this.#lastBucket) this.#selectBucket(bucket);
    return (this.#last[position >>> (32 - PART_BITS)] ??= new LazilySortedKeys(this.#arena));
  }

  get(bucket: number, part: number): LazilySortedKeys | undefined {
    return this.#parts.get(bucket)?.[part];
  }

  /** Like `at`, but creates no part. */
  find(bucket: number, position: number): LazilySortedKeys | undefined {
    return this.get(bucket, position >>> (32 - PART_BITS));
  }

  /** Returns all keys that the bucket has now, which sort by name. */
  byName(bucket: number): LazilySortedKeys | undefined {
    const parts = this.#parts.get(bucket);
    if (parts === undefined) return undefined;
    const byName = this.#byName.get(bucket) ?? {
      keys: new LazilySortedKeys(this.#arena, 'name'),
      copied: new Uint32Array(parts.length),
      edits: -1,
    };
    this.#byName.set(bucket, byName);
    const { keys, copied } = byName;
    if (byName.edits === this.#edits) return keys;
    byName.edits = this.#edits;
    for (let n = 0; n < parts.length; n += 1) {
      const part = parts[n];
      if (part === undefined) continue;
      for (let at = copied[n] as number; at < part.count; at += 1) keys.add(part.addedAt(at));
      copied[n] = part.count;
    }
    return keys;
  }

  /** Returns the refs of at most `maxCount` keys of the bucket: every `stride`th one. */
  sample(bucket: number, maxCount: number): { refs: number[]; stride: number; keyCount: number } {
    const parts = this.#parts.get(bucket)?.filter((keys) => keys !== undefined) ?? [];
    const keyCount = parts.reduce((sum, { count }) => sum + count, 0);
    const stride = Math.ceil(keyCount / maxCount);
    const refs: number[] = [];
    let at = 0;
    for (const keys of parts) {
      for (; at < keys.count; at += stride) refs.push(keys.addedAt(at));
      at -= keys.count;
    }
    return { refs, stride, keyCount };
  }

  /** Removes the key that was last added at a position's part, whose write is being undone. */
  removeLast(bucket: number, position: number): void {
    this.at(bucket, position).removeLast();
    this.#byName.delete(bucket);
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
