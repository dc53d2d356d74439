/** Ranges of engine's keys, as scans and drops name them. */
import { compareBytes } from '@torc/base/bytes';
import { KEY_PREFIX_BYTES, type KeyRange, writeKeyPrefix } from '@torc/storage/key';

const LAST_POSITION = 0xffffffff;

/** All of a bucket. */
export function bucketRange(bucket: number): KeyRange {
  const from = Uint8Array.of(bucket >>> 8, bucket);
  return bucket === 0xffff ? { from } : { from, to: Uint8Array.of((bucket + 1) >>> 8, bucket + 1) };
}

/** The keys of a bucket between two positions, both included. */
export function positionRange(bucket: number, first: number, last: number): KeyRange {
  const from = new Uint8Array(KEY_PREFIX_BYTES);
  writeKeyPrefix(from, 0, bucket, first);
  if (last >= LAST_POSITION) return { ...bucketRange(bucket), from };
  const to = new Uint8Array(KEY_PREFIX_BYTES);
  writeKeyPrefix(to, 0, bucket, last + 1);
  return { from, to };
}

/** Whether a key may lie in both. */
export function overlap(a: KeyRange, b: KeyRange): boolean {
  const isBelow = (one: KeyRange, other: KeyRange): boolean =>
    one.to !== undefined && compareBytes(one.to, 0, one.to.length, other.from, 0, other.from.length) <= 0;
  return !isBelow(a, b) && !isBelow(b, a);
}
