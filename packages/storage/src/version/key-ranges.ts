/** Operations on lists of engine key ranges. The lists are sorted and disjoint, and have no empty range. */
import { compareKeys, type KeyRange } from '../key.ts';
import type { ManifestTable } from '../manifest/edit.ts';

/** Returns a new list that includes `added`, merging ranges that overlap or are adjacent. */
export function unionWithRange(ranges: readonly KeyRange[], added: KeyRange): KeyRange[] {
  const before: KeyRange[] = [];
  const after: KeyRange[] = [];
  let { from, to } = added;
  for (const range of ranges) {
    if (range.to !== undefined && compareKeys(range.to, from) < 0) {
      before.push(range);
    } else if (to !== undefined && compareKeys(to, range.from) < 0) {
      after.push(range);
    } else {
      if (compareKeys(range.from, from) < 0) from = range.from;
      to = to === undefined || range.to === undefined ? undefined : laterOf(to, range.to);
    }
  }
  return [...before, keyRangeOf(from, to), ...after];
}

export function keyRangeOf(from: Uint8Array, to: Uint8Array | undefined): KeyRange {
  return to === undefined ? { from } : { from, to };
}

/** Returns the first key at or above `key` that is outside all ranges, or `undefined` if there is none. */
export function firstKeyOutsideRanges(ranges: readonly KeyRange[], key: Uint8Array): Uint8Array | undefined {
  let at = key;
  for (const { from, to } of ranges) {
    if (compareKeys(from, at) > 0) break;
    if (to === undefined) return undefined;
    if (compareKeys(at, to) < 0) at = to;
  }
  return at;
}

/** Returns the parts of `within` that are outside all ranges. The results are sorted, disjoint and non-empty. */
export function subtractRanges(ranges: readonly KeyRange[], within: KeyRange): KeyRange[] {
  const parts: KeyRange[] = [];
  let { from } = within;
  for (const range of ranges) {
    if (!isBelow(from, range.to)) continue;
    if (!isBelow(range.from, within.to)) break;
    if (isBelow(from, range.from)) parts.push({ from, to: range.from });
    if (range.to === undefined) return parts;
    from = range.to;
  }
  if (isBelow(from, within.to)) parts.push(keyRangeOf(from, within.to));
  return parts;
}

/** Whether the ranges cover every key from `first` to `last`, inclusive. */
export function coversKeyInterval(ranges: readonly KeyRange[], first: Uint8Array, last: Uint8Array): boolean {
  const outside = firstKeyOutsideRanges(ranges, first);
  return isBelow(last, outside);
}

/** Whether the range overlaps the keys from `first` to `last`, inclusive. */
export function overlapsKeyInterval(range: KeyRange, first: Uint8Array, last: Uint8Array): boolean {
  return !isBelow(last, range.from) && isBelow(first, range.to);
}

/**
 * Whether damage in this key range of the table needs no new record. That is the case if the range is already marked as
 * damaged, or if the table's entries in that range are ignored anyway (`holes`).
 */
export function isRangeMarkedDamagedOrIgnored({ damaged, holes }: ManifestTable, range: KeyRange): boolean {
  return coversRange(damaged, range) || coversRange(holes, range);
}

export function coversRange(ranges: readonly KeyRange[], { from, to }: KeyRange): boolean {
  const outside = firstKeyOutsideRanges(ranges, from);
  return outside === undefined || (to !== undefined && compareKeys(outside, to) >= 0);
}

function laterOf(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareKeys(a, b) >= 0 ? a : b;
}

/** Compares two bounds, of which `undefined` is above every key. */
export function isBelow(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a !== undefined && (b === undefined || compareKeys(a, b) < 0);
}
