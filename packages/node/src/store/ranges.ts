/** Ranges of engine keys, for scans and range deletes. */
import { compareBytes } from '@torc/base/bytes';
import type { Cursor } from '@torc/storage/cursor';
import { KEY_PREFIX_BYTES, type KeyRange, writeKeyPrefix } from '@torc/storage/key';

const LAST_POSITION = 0xffffffff;

export function keyRangeOfBucket(bucket: number): KeyRange {
  const from = Uint8Array.of(bucket >>> 8, bucket);
  return bucket === 0xffff ? { from } : { from, to: Uint8Array.of((bucket + 1) >>> 8, bucket + 1) };
}

/** The range of a database's keys whose ring positions are between `first` and `last`, inclusive. */
export function keyRangeOfRingPositions(bucket: number, first: number, last: number): KeyRange {
  const from = new Uint8Array(KEY_PREFIX_BYTES);
  writeKeyPrefix(from, 0, bucket, first);
  if (last >= LAST_POSITION) return { ...keyRangeOfBucket(bucket), from };
  const to = new Uint8Array(KEY_PREFIX_BYTES);
  writeKeyPrefix(to, 0, bucket, last + 1);
  return { from, to };
}

/** The smallest range that covers all of `ranges`, which must be in ascending order. */
export function enclosingKeyRangeOf(ranges: readonly KeyRange[]): KeyRange {
  const [from = new Uint8Array(0), to] = [ranges[0]?.from, ranges.at(-1)?.to];
  return to === undefined ? { from } : { from, to };
}

/** Whether the cursor's key is below `bound`. An undefined bound is unlimited. */
export function isCursorKeyBelowUpperBound(
  { keyBytes, keyStart, keyEnd }: Cursor,
  bound: Uint8Array | undefined,
): boolean {
  return bound === undefined || compareBytes(keyBytes, keyStart, keyEnd, bound, 0, bound.length) < 0;
}

export function keyRangesOverlap(a: KeyRange, b: KeyRange): boolean {
  const endsBefore = (one: KeyRange, other: KeyRange): boolean =>
    one.to !== undefined && compareBytes(one.to, 0, one.to.length, other.from, 0, other.from.length) <= 0;
  return !endsBefore(a, b) && !endsBefore(b, a);
}
