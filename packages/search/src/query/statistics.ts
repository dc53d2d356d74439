/** Computes exact `Statistics` from the rows themselves, which is affordable for a small index. */
import type { Row } from '../index/row.ts';
import { matches } from './match.ts';
import { leavesToCount, type Statistics } from './score.ts';
import type { Clause, Leaf } from './tree.ts';

export class StatisticsCounter implements Statistics {
  rowCount = 0;
  totalLength = 0;
  readonly candidateCounts: number[];
  readonly #leaves: readonly Leaf[];

  constructor(filter: Clause) {
    this.#leaves = leavesToCount(filter);
    this.candidateCounts = this.#leaves.map(() => 0);
  }

  add(row: Row): void {
    if (row.hasFailed) return;
    this.rowCount += 1;
    this.totalLength += row.length;
    for (const [at, leaf] of this.#leaves.entries()) if (matches(leaf, row)) (this.candidateCounts[at] as number) += 1;
  }
}
