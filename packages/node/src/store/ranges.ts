/** Compares and combines ranges of engine keys. */
import { compareBytes } from '@torc/base/bytes';
import type { Cursor } from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';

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
