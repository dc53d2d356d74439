/**
 * Defines a replica's log position, the equivalent of Raft's (term, index). It consists of the term of the leader that
 * last wrote to the replica, and the number of the last append received from that leader. Of two replicas, the one with
 * the higher position has every committed entry of the other.
 */
import { compareTerms, NO_TERM, type Term } from './term.ts';

export interface LogPosition {
  readonly term: Term;
  readonly number: number;
}

/** The lowest log position. It is used for a new partition, and for a replica whose data is incomplete. */
export const ZERO_POSITION: LogPosition = { term: NO_TERM, number: 0 };

/** Orders two log positions. The result is negative if `a` is earlier than `b`. */
export function comparePositions(a: LogPosition, b: LogPosition): number {
  return compareTerms(a.term, b.term) || a.number - b.number;
}
