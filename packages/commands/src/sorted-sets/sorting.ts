/** Sorts the results that ZUNION, GEOSEARCH and similar commands hold in memory, and limits their size. */
import { MAX_REPLY_BYTES } from '@torc/wire/resp/reply-buffer';
import { CommandAborted } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

const MAX_HELD_MEMBERS = 500_000;

/** The number of items that are sorted or merged between two yields. */
const RUN_LENGTH = 256;

/** Aborts the command if a result of `count` members with `sizeBytes` in all is too large to hold. */
export function requireResultWithinMemoryLimit(count: number, sizeBytes: number): void {
  if (count <= MAX_HELD_MEMBERS && sizeBytes <= MAX_REPLY_BYTES) return;
  throw new CommandAborted(
    `ERR the result exceeds ${MAX_HELD_MEMBERS} members or ${MAX_REPLY_BYTES} bytes: store all of it in a key, and read that in ranges`,
  );
}

/** A stable merge sort. Returns a new array. */
export function* mergeSortInSteps<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): TimeSlicedSteps<Item[]> {
  if (items.length <= RUN_LENGTH) return items.toSorted(compare);
  const middle = items.length >>> 1;
  const left = yield* mergeSortInSteps(items.slice(0, middle), compare);
  const right = yield* mergeSortInSteps(items.slice(middle), compare);
  const merged: Item[] = [];
  for (let l = 0, r = 0; merged.length < items.length; ) {
    const isLeft = r === right.length || (l < left.length && compare(left[l] as Item, right[r] as Item) <= 0);
    merged.push((isLeft ? left[l++] : right[r++]) as Item);
    if (merged.length % RUN_LENGTH === 0) yield;
  }
  return merged;
}
