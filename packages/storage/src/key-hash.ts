/**
 * The hash of an engine key. It is computed once per operation and used for both the memtable and the Bloom filters. It
 * is keyed with a per-directory secret from the manifest, so that clients cannot construct colliding keys.
 */
import { halfSipHash13 } from '@torc/base/hash';
import { readBucketFromKeyPrefix, KEY_PREFIX_BYTES } from './key.ts';

/** The secret seed of the key hash function. Each data directory has its own. */
export interface KeyHashSeed {
  readonly hashKey0: number;
  readonly hashKey1: number;
}

/** Hashes an engine key that includes its prefix. */
export function engineKeyHash(key: Uint8Array, start: number, end: number, secret: KeyHashSeed): number {
  return keyHash(
    readBucketFromKeyPrefix(key, start),
    key,
    start + KEY_PREFIX_BYTES,
    end,
    secret.hashKey0,
    secret.hashKey1,
  );
}

/**
 * Hashes the user key in `[start, end)`. These bytes exclude the prefix of an engine key, which holds the database
 * number and the hash ring position. The database number (`bucket`) is mixed into the hash seed instead.
 */
export function keyHash(
  bucket: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  key0: number,
  key1: number,
): number {
  return halfSipHash13(bytes, start, end, key0, key1 ^ bucket);
}

/** Returns a second secret of the directory, as two 32-bit words. It reveals nothing about the hash of any key. */
export function derivedSecret({ hashKey0, hashKey1 }: KeyHashSeed): [number, number] {
  // No bucket has more than 16 bits.
  const wordOf = (index: number): number => keyHash(2 ** 16 + index, new Uint8Array(0), 0, 0, hashKey0, hashKey1) | 0;
  return [wordOf(0), wordOf(1)];
}
