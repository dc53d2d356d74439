/**
 * The one hash of an engine's key: the memtable's place and the filter's bits come from it, so it is computed once an
 * operation. Keyed with the directory's secret, which the manifest keeps: nobody outside can choose keys that collide.
 */
import { halfSipHash13 } from '@torc/base/hash';
import { bucketAt, KEY_PREFIX_BYTES } from './key.ts';

/** The directory's secret. */
export interface HashKeys {
  readonly hashKey0: number;
  readonly hashKey1: number;
}

/** Of an engine's key as it is stored, with its prefix. */
export function storedKeyHash(key: Uint8Array, start: number, end: number, secret: HashKeys): number {
  return keyHash(bucketAt(key, start), key, start + KEY_PREFIX_BYTES, end, secret.hashKey0, secret.hashKey1);
}

/** Of the key `[start, end)` without its prefix; the bucket goes into the key of the hash. */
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
