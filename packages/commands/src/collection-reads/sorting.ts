/** Sorts the results that SORT, ZUNION and similar commands hold in memory, and limits their size. */
import type { NodeLimits } from '@torc/node/limits';
import { TorcLimitError } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

/** The number of items that are sorted or merged between two yields. */
const RUN_LENGTH = 256;

/** Aborts the command if a result of `count` members with `sizeBytes` in all is too large to hold. */
export function requireResultWithinMemoryLimit(limits: NodeLimits, count: number, sizeBytes: number): void {
  const { heldMembers, replyBytes } = limits;
  if (count <= heldMembers && sizeBytes <= replyBytes) return;
  throw new TorcLimitError(
    `ERR the result exceeds ${heldMembers} members or ${replyBytes} bytes: store all of it in a key, and read that in ranges`,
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
  for (let l = 0, r = 0; merged.length < items.length;) {
    const isLeft = r === right.length || (l < left.length && compare(left[l] as Item, right[r] as Item) <= 0);
    merged.push((isLeft ? left[l++] : right[r++]) as Item);
    if (merged.length % RUN_LENGTH === 0) yield;
  }
  return merged;
}
