/**
 * The keys of the storage engine. An engine key is `bucket (u16, big-endian) | ring position (u32, big-endian) | user
 * key`. The bucket is the database number, and the ring position is the key's position on the hash ring. Keys sort by
 * their bytes. So the keys of one database form a contiguous range, as do its keys in one partition or with one hash
 * tag. Lookups do not compare the position, so one user key must never be stored at two positions of a bucket.
 *
 * An `EngineKey` object describes a key without allocating its encoded form. Each caller reuses one object, and points
 * it at the bytes of a key. Those bytes must not change until the call that uses the object returns.
 */
import { compareBytes, copyBytes, readU32BigEndian, writeU32BigEndian } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';

export const KEY_PREFIX_BYTES = 6;

/**
 * The first database (bucket) number that is reserved for internal data, such as replication state. Clients cannot
 * access databases with this number or a higher one.
 */
export const FIRST_RESERVED_BUCKET_NUMBER = 0xff00;

/** The pages of the collections in database `db` are stored in the bucket `FIRST_COLLECTION_PAGE_BUCKET + db`. */
export const FIRST_COLLECTION_PAGE_BUCKET = 0x4000;

export function collectionPageBucketOf(db: number): number {
  return FIRST_COLLECTION_PAGE_BUCKET + db;
}

export function isCollectionPageBucket(bucket: number): boolean {
  return bucket >= FIRST_COLLECTION_PAGE_BUCKET && bucket < FIRST_ROW_BUCKET;
}

/** The rows and build records of the search indexes of database `db` are in the bucket `FIRST_ROW_BUCKET + db`. */
export const FIRST_ROW_BUCKET = 0x6000;

/** The key of a row is longer than that of its document by this much. */
export const ROW_KEY_EXTRA_BYTES = 10;

export function rowBucketOf(db: number): number {
  return FIRST_ROW_BUCKET + db;
}

export function isRowBucket(bucket: number): boolean {
  return bucket >= FIRST_ROW_BUCKET && bucket < FIRST_TRANSACTION_BUCKET;
}

/** The intents and commit records of database `db` are stored in the bucket `FIRST_TRANSACTION_BUCKET + db`. */
const FIRST_TRANSACTION_BUCKET = 0x8000;

export const TRANSACTION_BUCKETS_RANGE: KeyRange = {
  from: Uint8Array.of(FIRST_TRANSACTION_BUCKET >>> 8, 0, 0, 0, 0, 0),
  to: Uint8Array.of((FIRST_TRANSACTION_BUCKET + FIRST_COLLECTION_PAGE_BUCKET) >>> 8, 0, 0, 0, 0, 0),
};

export function transactionBucketOf(db: number): number {
  return FIRST_TRANSACTION_BUCKET + db;
}

export function isTransactionBucket(bucket: number): boolean {
  return bucket >= FIRST_TRANSACTION_BUCKET && bucket < FIRST_TRANSACTION_BUCKET + FIRST_COLLECTION_PAGE_BUCKET;
}

/** The flush marks of database `db` are stored in the bucket `FIRST_FLUSH_MARK_BUCKET + db`. */
export const FIRST_FLUSH_MARK_BUCKET = 0xc000;

export function flushMarkBucketOf(db: number): number {
  return FIRST_FLUSH_MARK_BUCKET + db;
}

export function isFlushMarkBucket(bucket: number): boolean {
  return bucket >= FIRST_FLUSH_MARK_BUCKET && bucket < FIRST_FEED_BUCKET;
}

/** The change feed of database `db` is stored in the bucket `FIRST_FEED_BUCKET + db`. */
export const FIRST_FEED_BUCKET = 0xe000;

export const MAX_DATABASE_NUMBER: number = FIRST_RESERVED_BUCKET_NUMBER - FIRST_FEED_BUCKET - 1;

export function feedBucketOf(db: number): number {
  return FIRST_FEED_BUCKET + db;
}

export function isFeedBucket(bucket: number): boolean {
  return bucket >= FIRST_FEED_BUCKET && bucket < FIRST_RESERVED_BUCKET_NUMBER;
}

/** Returns all buckets of a database, in ascending order. */
export function bucketsOfDatabase(db: number): number[] {
  return [...dataBucketsOf(db), transactionBucketOf(db), flushMarkBucketOf(db), feedBucketOf(db)];
}

/** Returns the buckets that count as a database's size, and that a flush empties. */
export function dataBucketsOf(db: number): number[] {
  return [db, collectionPageBucketOf(db), rowBucketOf(db)];
}

/** Whether the bucket holds the keys, the pages or the rows of a database. */
export function isDataBucket(bucket: number): boolean {
  return bucket < FIRST_TRANSACTION_BUCKET;
}

/** Returns the database to which the records of a bucket belong. */
export function databaseOfBucket(bucket: number): number {
  if (bucket < FIRST_COLLECTION_PAGE_BUCKET) return bucket;
  if (isFeedBucket(bucket)) return bucket - FIRST_FEED_BUCKET;
  if (isFlushMarkBucket(bucket)) return bucket - FIRST_FLUSH_MARK_BUCKET;
  if (isTransactionBucket(bucket)) return bucket - FIRST_TRANSACTION_BUCKET;
  if (isRowBucket(bucket)) return bucket - FIRST_ROW_BUCKET;
  return isCollectionPageBucket(bucket) ? bucket - FIRST_COLLECTION_PAGE_BUCKET : bucket;
}

export class EngineKey {
  bucket = 0;
  position = 0;
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  /** The cached key hash, or -1 if it has not been computed. */
  hash = -1;

  pointAt(bucket: number, bytes: Uint8Array, start: number, end: number): this {
    this.bucket = bucket;
    // Pipelined commands have their keys in the same array, so the assignment is usually unnecessary. Skipping it
    // avoids V8's write barrier.
    if (this.bytes !== bytes) this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.position = ringPositionOf(bytes, start, end);
    this.hash = -1;
    return this;
  }

  /** Points this object at the same bytes as `other`. */
  copyFrom(other: EngineKey): void {
    this.bucket = other.bucket;
    this.position = other.position;
    this.bytes = other.bytes;
    this.start = other.start;
    this.end = other.end;
    this.hash = other.hash;
  }

  /** Points this object at an encoded engine key, which includes the prefix. */
  pointAtEncoded(bytes: Uint8Array, start: number, end: number): this {
    this.bucket = readBucketFromKeyPrefix(bytes, start);
    this.position = readU32BigEndian(bytes, start + 2);
    if (this.bytes !== bytes) this.bytes = bytes;
    this.start = start + KEY_PREFIX_BYTES;
    this.end = end;
    this.hash = -1;
    return this;
  }
}

const NO_BYTES = new Uint8Array(0);

/** Returns the bucket and ring position as one number that sorts in key order. */
export function keyPrefixAsNumber(bytes: Uint8Array, at: number): number {
  return readBucketFromKeyPrefix(bytes, at) * 2 ** 32 + readU32BigEndian(bytes, at + 2);
}

/**
 * Like `keyPrefixAsNumber`, for a bound or an index separator, which may be shorter than a prefix. It is then padded
 * with zeros, and still sorts between the two blocks that it separates.
 */
export function paddedKeyPrefixAsNumber(key: Uint8Array, start = 0, end: number = key.length): number {
  if (end - start >= KEY_PREFIX_BYTES) return keyPrefixAsNumber(key, start);
  const padded = new Uint8Array(KEY_PREFIX_BYTES);
  padded.set(key.subarray(start, end));
  return keyPrefixAsNumber(padded, 0);
}

export function readBucketFromKeyPrefix(key: Uint8Array, at: number): number {
  return ((key[at] as number) << 8) | (key[at + 1] as number);
}

export function writeKeyPrefix(into: Uint8Array, at: number, bucket: number, position: number): void {
  into[at] = bucket >>> 8;
  into[at + 1] = bucket;
  writeU32BigEndian(into, at + 2, position);
}

/** A range of engine keys from `from` (inclusive) to `to` (exclusive). Without `to` it has no upper bound. */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to?: Uint8Array;
}

export function encodeKey(bucket: number, position: number, name: Uint8Array = NO_BYTES): Uint8Array {
  const key = new Uint8Array(KEY_PREFIX_BYTES + name.length);
  writeKeyPrefix(key, 0, bucket, position);
  copyBytes(name, 0, name.length, key, KEY_PREFIX_BYTES);
  return key;
}

export function keyRangeOfBucket(bucket: number): KeyRange {
  const from = encodeBucket(bucket);
  return bucket === 0xffff ? { from } : { from, to: encodeBucket(bucket + 1) };
}

function encodeBucket(bucket: number): Uint8Array {
  const key = new Uint8Array(2);
  key[0] = bucket >>> 8;
  key[1] = bucket;
  return key;
}

/** The range of a database's keys whose ring positions are between `first` and `last`, inclusive. */
export function keyRangeOfRingPositions(bucket: number, first: number, last: number): KeyRange {
  const from = encodeKey(bucket, first);
  if (last < 0xffffffff) return { from, to: encodeKey(bucket, last + 1) };
  return bucket === 0xffff ? { from } : { from, to: encodeBucket(bucket + 1) };
}

export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length);
}
