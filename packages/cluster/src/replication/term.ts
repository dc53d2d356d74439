/**
 * The number of an election. Each has a higher one, and no two claims have the same: it contains who claims.
 *
 * The placement number comes first, so what a replica promised or had under earlier replicas of its partition is always lower.
 */
import { assert } from '@torc/base/assert';

export interface Term {
  readonly placement: number;
  readonly count: number;
  /** The node that claims it. */
  readonly node: number;
}

/** Before every election. */
export const NO_TERM: Term = { placement: 0, count: 0, node: 0 };

/** Below 0: `a` is the lower one. */
export function compareTerms(a: Term, b: Term): number {
  if (a === b) return 0;
  return a.placement - b.placement || a.count - b.count || a.node - b.node;
}

/** The term that a node claims when `highest` is the highest one that it has heard of. */
export function termAfter(highest: Term, placement: number, node: number): Term {
  assert(placement >= highest.placement, 'a claim is made under the newest placement that is known');
  return { placement, count: placement === highest.placement ? highest.count + 1 : 1, node };
}
