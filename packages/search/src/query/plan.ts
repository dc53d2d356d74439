/**
 * Plans which lists of an index to read for a query. A plan only proposes candidates, and `matches` decides.
 *
 * Invariant: every row that matches a clause is a candidate of its plan. A reader may therefore widen a plan, for
 * example by skipping the expensive children of an intersection.
 */
import {
  INDEXED_ROWS,
  MAX_TERM_BYTES,
  PENDING_ROWS,
  TERM_PREFIX_BYTES,
  termOf,
  termOfExpiry,
  UNSTORABLE_ROWS,
} from '@torc/base/row-terms';
import { afterPrefix } from '../index/terms.ts';
import type { Clause, Leaf } from './tree.ts';

/**
 * Proposes the rows that are listed under any term from `from` up to but excluding `to`, if the term passes the test.
 */
export interface TermRange {
  readonly kind: 'terms';
  readonly from: string;
  readonly to: string;
  readonly accepts: ((term: string) => boolean) | undefined;
}

/** An intersection has at least two children. A union without children proposes nothing. */
export type Plan = TermRange | { readonly kind: 'intersection' | 'union'; readonly children: readonly Plan[] };

export const EVERY_ROW: TermRange = singleTerm(INDEXED_ROWS);

/**
 * Includes the rows that are pending, or outdated at `nowMs`, because any of their documents may match. Lists keep
 * naming a row as pending after it has been completed, so a caller should say if it knows that all have been.
 */
export function planCandidates(filter: Clause, nowMs: number, areCompleted = false): Plan {
  const from = areCompleted ? UNSTORABLE_ROWS : PENDING_ROWS;
  const unknown: TermRange = { kind: 'terms', from, to: termOfExpiry(nowMs + 1), accepts: undefined };
  return { kind: 'union', children: [planOf(filter), unknown] };
}

export function planOf(clause: Clause): Plan {
  switch (clause.kind) {
    case 'leaf':
      return union(clause.fields.map(({ number }) => termRange(clause, number)));
    case 'and':
    case 'phrase': {
      const children = clause.children.map(planOf).filter((plan) => plan !== EVERY_ROW);
      return children.length > 1 ? { kind: 'intersection', children } : (children[0] ?? EVERY_ROW);
    }
    case 'or':
      return union(clause.children.map(planOf));
    case 'weighted':
      return planOf(clause.child);
    // A list may name too many rows, so subtracting it for a negation could lose a match.
    case 'not':
    case 'optional':
    case 'near':
    case 'all':
      return EVERY_ROW;
  }
}

function union(plans: readonly Plan[]): Plan {
  if (plans.includes(EVERY_ROW)) return EVERY_ROW;
  const children = plans.flatMap((plan) => (plan.kind === 'union' ? plan.children : [plan]));
  return children.length === 1 ? (children[0] as Plan) : { kind: 'union', children };
}

function termRange({ entryKind, from, to, accepts }: Leaf, field: number): TermRange {
  const end = termOf(field, entryKind, to ?? '');
  const isTruncated = (term: string): boolean => term.length === MAX_TERM_BYTES;
  return {
    kind: 'terms',
    from: termOf(field, entryKind, from),
    to: to === undefined || isTruncated(end) ? (afterPrefix(end) as string) : end,
    accepts: accepts && ((term) => isTruncated(term) || accepts(term.slice(TERM_PREFIX_BYTES))),
  };
}

export function singleTerm(term: string): TermRange {
  return { kind: 'terms', from: term, to: `${term}\0`, accepts: undefined };
}
