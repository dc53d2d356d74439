/**
 * A hash as it appears at one moment: a field map, and the expiry times of its fields
 * (`docs/internals/formats/hash.md`).
 *
 * 1. An expired field stays in the trees until a write deletes it. Only `map` shows it.
 * 2. Every field in the tree of expiries is also in the map.
 * 3. The record expires no later than the last field (`hash-lifetime.ts`), so a hash that exists has a live field.
 *
 * A field that is passed to an editing method must not point into the collection.
 */
import { HASH } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { FieldValueMap } from '../field-value-map.ts';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import type { ByteSpan } from '../pages/span.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../template.ts';
import { FieldExpiries } from './field-expiries.ts';
import { HASH_EXPIRY_METADATA_BYTES, setLatestFieldExpiry } from './hash-lifetime.ts';

export const EMPTY_HASH_TEMPLATE: EmptyCollectionTemplate = emptyCollectionTemplateOf(
  HASH,
  2,
  HASH_EXPIRY_METADATA_BYTES,
);

const FIELDS = 0;
const EXPIRIES = 1;

/** A time in ms since 1970, or a clock, which is read at most once, and only if a result depends on the time. */
export type TimeOrClock = number | { wallMs(): number };

export class Hash {
  readonly collection: Collection;
  readonly map: FieldValueMap;
  /** The expiry of the hash's record when it was opened, or 0. */
  readonly recordExpiresAtMs: number;
  /** Called when a result depends on the expiry of a field, or without an argument on that of all expired fields. */
  onExpired: ((field?: ByteSpan) => void) | undefined;
  /** Called with a field's old expiry when that is postponed or removed. */
  onProlonged: ((oldExpiresAtMs: number) => void) | undefined;
  readonly #expiries: FieldExpiries;
  #now: TimeOrClock;
  /** A lower bound for the expiry times of all fields. It is computed on first use. */
  #earliestMs: number | undefined;

  constructor(collection: Collection, now: TimeOrClock, recordExpiresAtMs = 0) {
    this.collection = collection;
    this.map = new FieldValueMap(collection.tree(FIELDS));
    this.#now = now;
    this.recordExpiresAtMs = recordExpiresAtMs;
    this.#expiries = new FieldExpiries(collection.tree(EXPIRIES));
  }

  /**
   * The moment at which the hash is seen. The record was live when it was opened, so a clock that has since reached its
   * expiry counts as just before it (invariant 3).
   */
  get nowMs(): number {
    if (typeof this.#now !== 'number') {
      const wallMs = this.#now.wallMs();
      this.#now = this.recordExpiresAtMs === 0 ? wallMs : Math.min(wallMs, this.recordExpiresAtMs - 1);
    }
    return this.#now;
  }

  /** Counts the live fields, in O(log n). */
  count(): number {
    const expiredCount = this.#expiredCount();
    if (expiredCount > 0) this.onExpired?.();
    return this.map.count - expiredCount;
  }

  /** Whether no live field is left. It does not call `onExpired`, because the caller then deletes the whole hash. */
  isEmpty(): boolean {
    return this.map.count === this.#expiredCount();
  }

  /** Counts the live fields that have an expiry. */
  expiringCount(): number {
    return this.#expiries.count - this.#expiredCount();
  }

  has(field: ByteSpan): boolean {
    return this.map.find(field) && !this.isExpired(field);
  }

  get(field: ByteSpan): ByteSpan | undefined {
    return this.has(field) ? this.map.value() : undefined;
  }

  isExpired(field: ByteSpan): boolean {
    if (!this.#isExpired(field)) return false;
    this.onExpired?.(field);
    return true;
  }

  /** Returns the expiry of a live field, or 0 if it has none. */
  expiryOf(field: ByteSpan): number {
    return this.#expiries.get(field);
  }

  /** Returns the time at which a field has last expired, or 0 if no expired field is stored. */
  lastExpiredAtMs(): number {
    return this.#expiries.latestUntil(this.nowMs);
  }

  /** Returns the time at which the next live field expires, or 0 if none has an expiry. */
  nextExpiryMs(): number {
    return this.#expiries.count === 0 ? 0 : this.#expiries.earliestAfter(this.nowMs);
  }

  /** Like `expiryOf`, for any field. Returns `undefined` if it is not live. */
  findExpiry(field: ByteSpan): number | undefined {
    const expiresAtMs = this.#expiries.get(field);
    // By invariant 2, a field with an expiry needs no lookup in the map.
    if (expiresAtMs === 0) return this.map.find(field) ? 0 : undefined;
    if (expiresAtMs > this.nowMs) return expiresAtMs;
    this.onExpired?.(field);
    return undefined;
  }

  /**
   * Sets the expiry of a live field, below 2^48. 0 removes it. `updateLifetime` must follow the last call. Directly
   * after `findExpiry`, its result may be passed as `foundMs`, which saves a search.
   */
  setExpiry(field: ByteSpan, expiresAtMs: number, foundMs?: number): void {
    const oldMs = this.#expiries.set(field, expiresAtMs, foundMs);
    if (oldMs !== 0 && (expiresAtMs === 0 || expiresAtMs > oldMs)) this.onProlonged?.(oldMs);
    if (expiresAtMs !== 0 && this.#earliestMs !== undefined) this.#earliestMs = Math.min(this.#earliestMs, expiresAtMs);
  }

  /** Sets a value. A live field keeps its expiry. Returns whether the field was added. */
  set(field: ByteSpan, value: ByteSpan): boolean {
    this.deleteIfExpired(field);
    return this.map.set(field, value);
  }

  /** Deletes a live field, and returns whether there was one. */
  delete(field: ByteSpan): boolean {
    if (!this.has(field)) return false;
    this.map.remove();
    this.#removeExpiry(field);
    return true;
  }

  deleteIfExpired(field: ByteSpan): void {
    if (this.#isExpired(field)) this.#remove(field);
  }

  /** Deletes up to `maxCount` expired fields, the oldest first, and returns their number. */
  deleteExpired(maxCount: number): number {
    const count = Math.min(maxCount, this.#expiredCount());
    for (let left = count; left > 0; left -= 1) this.#remove(this.#expiries.earliestField());
    return count;
  }

  /** Ends a command's edits, and returns the expiry that the hash's record must now have (invariant 3). */
  updateLifetime(): number {
    const lastFieldMs = this.#expiries.count === this.map.count ? this.#expiries.latestMs() : 0;
    return setLatestFieldExpiry(this.collection, lastFieldMs, this.recordExpiresAtMs);
  }

  #expiredCount(): number {
    return this.#expiries.count === 0 ? 0 : this.#expiries.countUntil(this.nowMs);
  }

  #isExpired(field: ByteSpan): boolean {
    // Skip the lookup of this field's expiry if even the earliest expiry is in the future.
    if (!this.#expiries.mayHaveAny || (this.#earliestMs ??= this.#expiries.earliestMs()) > this.nowMs) return false;
    const expiresAtMs = this.#expiries.get(field);
    return expiresAtMs !== 0 && expiresAtMs <= this.nowMs;
  }

  #remove(field: ByteSpan): void {
    if (!this.map.delete(field)) throw new DamagedCollectionError('an expiry belongs to no field');
    this.#removeExpiry(field);
  }

  #removeExpiry(field: ByteSpan): void {
    if (this.#expiries.set(field, 0) !== 0) this.#expiries.flush();
  }
}

/** See `Hash.deleteExpired`. The record's expiry stays valid, because the field that expires last is deleted last. */
export function expireFields(collection: Collection, nowMs: number, maxCount: number): number {
  return new Hash(collection, nowMs).deleteExpired(maxCount);
}

/** Returns the earliest expiry of any field, or 0 if no field has one. */
export function earliestFieldExpiry(collection: Collection): number {
  return new FieldExpiries(collection.tree(EXPIRIES)).earliestMs();
}

/** The name of the most similar encoding in Redis. */
export function hashEncodingOf(collection: Collection): string {
  if (collection.head.isHashed) return 'hashtable';
  return collection.tree(EXPIRIES).count > 0 ? 'listpackex' : 'listpack';
}
