/**
 * How far a copy of a partition goes: the term whose leader wrote it last, and the number of the last frame of that leader that
 * arrived. Of two copies the one with the higher position has all that is committed in the lower one.
 */
import { compareTerms, NO_TERM, type Term } from './term.ts';

export interface Position {
  readonly term: Term;
  readonly number: number;
}

/** A new partition, and a copy that is not whole. */
export const NOWHERE: Position = { term: NO_TERM, number: 0 };

/** Below 0: `a` is behind. */
export function comparePositions(a: Position, b: Position): number {
  return compareTerms(a.term, b.term) || a.number - b.number;
}
