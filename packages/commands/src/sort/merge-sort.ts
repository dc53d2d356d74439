/** A stable sort that can be spread over many event-loop turns. */
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

/** The number of items that are merged between two yields. */
const STEP_ITEMS = 1024;

/** Returns the sorted items. It overwrites `items`. */
export function* mergeSort<Item>(items: Item[], compare: (a: Item, b: Item) => number): TimeSlicedSteps<Item[]> {
  const { length } = items;
  let from = items;
  let to = items.slice();
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      for (let at = start, left = start, right = middle; at < end; at += 1) {
        const takesLeft = right === end || (left < middle && compare(from[left] as Item, from[right] as Item) <= 0);
        to[at] = from[takesLeft ? left++ : right++] as Item;
        if ((at + 1) % STEP_ITEMS === 0) yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}
