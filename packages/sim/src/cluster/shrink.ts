/**
 * Delta debugging (Zeller and Hildebrandt 2002): removes ever smaller pieces of a list, as long as the remainder still
 * fails. Deterministic, and bounded by a budget of test runs.
 */

/** The number of test runs left, shared by all steps of one shrink. */
export interface ShrinkBudget {
  left: number;
}

/** Given a failing list, returns a subsequence that still fails. It is 1-minimal if the budget suffices. */
export async function shrinkList<T>(
  items: readonly T[],
  fails: (items: readonly T[]) => Promise<boolean>,
  budget: ShrinkBudget,
): Promise<readonly T[]> {
  let kept = items;
  let pieces = 2;
  while (kept.length > 0 && budget.left > 0) {
    const smaller = await withoutOnePiece(kept, Math.min(pieces, kept.length), fails, budget);
    if (smaller !== undefined) {
      kept = smaller;
      pieces = Math.max(2, pieces - 1);
    } else if (pieces >= kept.length) {
      break;
    } else {
      pieces *= 2;
    }
  }
  return kept;
}

/** Binary search for the smallest integer from `min` to `max` that still fails. `max` must fail. */
export async function shrinkNumber(
  max: number,
  min: number,
  fails: (value: number) => Promise<boolean>,
  budget: ShrinkBudget,
): Promise<number> {
  let [good, bad] = [min - 1, max];
  while (bad - good > 1 && budget.left > 0) {
    const middle = good + Math.floor((bad - good) / 2);
    budget.left -= 1;
    if (await fails(middle)) bad = middle;
    else good = middle;
  }
  return bad;
}

async function withoutOnePiece<T>(
  items: readonly T[],
  pieces: number,
  fails: (items: readonly T[]) => Promise<boolean>,
  budget: ShrinkBudget,
): Promise<readonly T[] | undefined> {
  for (let piece = 0; piece < pieces && budget.left > 0; piece += 1) {
    const [from, to] = [piece, piece + 1].map((at) => Math.floor((at * items.length) / pieces)) as [number, number];
    const rest = [...items.slice(0, from), ...items.slice(to)];
    budget.left -= 1;
    if (await fails(rest)) return rest;
  }
  return undefined;
}
