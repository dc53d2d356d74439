/**
 * Scores a matching row as the sum of its matching words and tags, by Okapi BM25 or by Redis's variant of TF-IDF.
 *
 * Redis expands a prefix or a fuzzy word, and weighs each expansion by its own rarity. Here the pattern counts as one
 * word, so that all statistics can be read before the first row.
 */
import { refuse } from '../errors.ts';
import type { Row } from '../index/row.ts';
import { MAX_SCORED_POSITIONS } from '../limits.ts';
import { matches, matchesEntry, positionsOf } from './match.ts';
import { type Plan, planOf } from './plan.ts';
import type { Clause, Leaf } from './tree.ts';

export const SCORERS = ['BM25STD', 'TFIDF'] as const;
export type ScorerName = (typeof SCORERS)[number];

/** The statistics of the rows on one node. They only affect the ranking, so they may be estimates. */
export interface Statistics {
  readonly rowCount: number;
  /** The sum of the rows' `length`. */
  readonly totalLength: number;
  /** The number of candidates of each plan of `plansToCount`. */
  readonly candidateCounts: readonly number[];
}

/** The usual constants of BM25: how soon repetitions of a word stop counting, and how much a long text is penalized. */
const K1 = 1.2;
const B = 0.75;

export function plansToCount(filter: Clause): Plan[] {
  return leavesToCount(filter).map(planOf);
}

/** The clauses whose rarity affects a score. */
export function leavesToCount(filter: Clause): Leaf[] {
  return scoredLeaves(filter).map((leaf) => ({ ...leaf, fields: leaf.scoredFields }));
}

export class Scorer {
  readonly #isBm25: boolean;
  readonly #filter: Clause;
  readonly #averageLength: number;
  /** The inverse document frequency of each scored leaf. */
  readonly #rarities = new Map<Leaf, number>();

  constructor(name: ScorerName, filter: Clause, { rowCount, totalLength, candidateCounts }: Statistics) {
    this.#isBm25 = name === 'BM25STD';
    this.#filter = filter;
    this.#averageLength = totalLength / Math.max(1, rowCount);
    for (const [index, leaf] of scoredLeaves(filter).entries()) {
      const count = Math.max(1, Math.min(rowCount, candidateCounts[index] ?? 0));
      const rarity = this.#isBm25
        ? Math.log(1 + (Math.max(0, rowCount - count) + 0.5) / (count + 0.5))
        : Math.floor(Math.log2(1 + (rowCount + 1) / count));
      this.#rarities.set(leaf, rarity);
    }
  }

  score(row: Row): number {
    const sum = this.#sum(this.#filter, row);
    return this.#isBm25 ? sum : sum / (row.maxFrequency || 1) / spread(this.#filter, row);
  }

  /** The clause must match the row. */
  #sum(clause: Clause, row: Row): number {
    switch (clause.kind) {
      case 'leaf': {
        const rarity = this.#rarities.get(clause);
        if (rarity === undefined) return this.#isBm25 ? 0 : 1;
        return rarity * this.#saturated(frequencyOf(clause, row), row);
      }
      case 'all':
        return this.#saturated(1, row);
      case 'weighted':
        return clause.weight * this.#sum(clause.child, row);
      default: {
        let sum = 0;
        for (const child of matchingChildren(clause, row)) sum += this.#sum(child, row);
        return sum;
      }
    }
  }

  #saturated(frequency: number, row: Row): number {
    if (!this.#isBm25) return frequency;
    if (this.#averageLength === 0) return 0;
    return (frequency * (K1 + 1)) / (frequency + K1 * (1 - B + (B * row.length) / this.#averageLength));
  }
}

function scoredLeaves(clause: Clause): Leaf[] {
  if (clause.kind === 'leaf') return clause.scoredFields.length > 0 ? [clause] : [];
  return childrenOf(clause).flatMap(scoredLeaves);
}

/** Omits the child of a negation, which never adds to a score. */
function childrenOf(clause: Clause): readonly Clause[] {
  if ('children' in clause) return clause.children;
  return clause.kind === 'optional' || clause.kind === 'weighted' ? [clause.child] : [];
}

function matchingChildren(clause: Clause, row: Row): readonly Clause[] {
  const children = childrenOf(clause);
  return clause.kind === 'or' || clause.kind === 'optional'
    ? children.filter((child) => matches(child, row))
    : children;
}

function frequencyOf(leaf: Leaf, row: Row): number {
  let frequency = 0;
  for (const { number, type, weight } of leaf.scoredFields) {
    if (type === 'TAG') return 1;
    row.seek(number);
    while (row.next()) if (matchesEntry(leaf, row)) frequency += weight;
  }
  return frequency;
}

/** TF-IDF's penalty for words that are far apart: the Euclidean norm of the gaps between successive clauses. */
function spread(filter: Clause, row: Row): number {
  let count = 0;
  const positionsIn = (clause: Clause): number[] => {
    if (clause.kind !== 'leaf') return matchingChildren(clause, row).flatMap(positionsIn);
    const positions = positionsOf(clause, row);
    count += positions.length;
    if (count > MAX_SCORED_POSITIONS) refuse('a document has too many matching words for TFIDF: use BM25STD');
    return positions;
  };
  const children = matchingChildren(filter, row);
  if (children.length < 2) return 1;
  const lists = children.map((child) => positionsIn(child).sort((a, b) => a - b)).filter((list) => list.length > 0);
  const gaps = lists.slice(1).map((list, index) => smallestGap(lists[index] as number[], list));
  return Math.max(1, Math.floor(Math.hypot(...gaps)));
}

function smallestGap(a: readonly number[], b: readonly number[]): number {
  let smallest = Number.POSITIVE_INFINITY;
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    const gap = (a[i] as number) - (b[j] as number);
    smallest = Math.min(smallest, Math.abs(gap));
    if (gap < 0) i += 1;
    else j += 1;
  }
  return smallest;
}
