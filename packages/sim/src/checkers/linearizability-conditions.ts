/**
 * Computes the constraints that failed compare-and-sets put on a linearization. The code calls a failed compare-and-set
 * (CAS) a "condition". A CAS can only have failed if, at some moment during it, the register did not hold the value
 * that it expected.
 *
 * Terms:
 * - A "block" is a group of operations that must be adjacent (`linearizability-blocks.ts`).
 * - A "period" is a span of time in which the register holds one value.
 * - The "end" of an operation is the time at which it returned.
 *
 * Consider an order of blocks. A failed CAS must be placed after all operations that ended before it started, and
 * before all operations that started after it ended. Place each one as early as possible. If that position is inside a
 * period of the value that it expected, the CAS has to wait until that period is over, and is called "open". This
 * happens if an operation of the period ended before the CAS started. Then:
 *
 * 1. Every operation up to the one that ends the period must start before the CAS ends. This deadline is `leaveBy`, the
 *    earliest end among the open CASes.
 * 2. All open CASes are then placed in the next period. Operations that start after `leaveBy` must come later.
 *    `leaveBy` is therefore carried over as an end time in the next period, where it may open further CASes.
 *
 * This one number, carried from each period to the next, captures every constraint that failed CASes put on the order.
 * The search never has to place a failed CAS explicitly.
 *
 * A failed CAS is discarded before the search if no order can violate it, and it opens no other CAS that would not be
 * open anyway. There are three such cases:
 *
 * - An operation that must follow the period ended before the CAS did. In every order, the period is then over in time.
 *   That operation's end is also earlier than the end that the CAS would carry over, so the carried end opens nothing
 *   more.
 * - The CAS expected an absent register, and a value-writing block began before the CAS ended and had not ended when
 *   the CAS started. The register then held a value at some moment during the CAS, which explains the failure.
 * - No operation of the period can end before the CAS starts, and no end that early can be carried into the period.
 */
import {
  indexOfFirstGreaterThan,
  SuccessorBlockEndTimeIndex,
  type BlockOfAdjacentOperations,
  type HistoryGroupedIntoBlocks,
  type PeriodRegisterHoldsValue,
} from './linearizability-blocks.ts';
import { TIME_BEFORE_ALL_OPERATIONS, type FailedCas, type RegisterAccesses } from './linearizability-facts.ts';
import type { RegisterValue } from './history.ts';

/**
 * Computes the time by which the register must stop holding a value, given the failed compare-and-sets that expected
 * that value.
 */
export class OverwriteDeadlineFromFailedCas {
  readonly #starts: readonly number[];
  /** Element `i` is the earliest end time among the failed compare-and-sets that start at `#starts[i]` or later. */
  readonly #leastEnds: number[] = [];

  constructor(conditions: readonly FailedCas[]) {
    const spans = conditions.map(({ span }) => span).sort((a, b) => a.start - b.start);
    this.#starts = spans.map(({ start }) => start);
    let least = Number.POSITIVE_INFINITY;
    for (let at = spans.length - 1; at >= 0; at -= 1) {
      least = Math.min(least, spans[at]?.end ?? least);
      this.#leastEnds[at] = least;
    }
  }

  /**
   * Returns the time by which the register must stop holding the value. `firstEnd` is the time at which some operation
   * on the value ended. A compare-and-set that started later, expected the value and failed must have seen another
   * value. The result is the earliest end time among such compare-and-sets.
   */
  leaveBy(firstEnd: number): number {
    return this.#leastEnds[indexOfFirstGreaterThan(this.#starts, firstEnd)] ?? Number.POSITIVE_INFINITY;
  }
}

export interface FailedCasConstraints {
  readonly limits: ReadonlyMap<RegisterValue, OverwriteDeadlineFromFailedCas>;
  /** The end times, ascending, of the failed compare-and-sets that can constrain the order. */
  readonly ends: readonly number[];
}

export function buildFailedCasConstraints(
  facts: RegisterAccesses,
  blocks: HistoryGroupedIntoBlocks,
  after: SuccessorBlockEndTimeIndex,
): FailedCasConstraints {
  const filter = new FailedCasFilter(facts, blocks, after);
  const kept = filter.kept();
  const byValue = Map.groupBy(kept, ({ expected }) => expected);
  return {
    limits: new Map([...byValue].map(([value, conditions]) => [value, new OverwriteDeadlineFromFailedCas(conditions)])),
    ends: kept.map(({ span }) => span.end).sort((a, b) => a - b),
  };
}

class FailedCasFilter {
  readonly #facts: RegisterAccesses;
  readonly #chains: readonly BlockOfAdjacentOperations[];
  /**
   * One entry for each operation that may delete the register's value. `start` is its start time. `leastAfter` is the
   * earliest end time among the operations that must be linearized after it.
   */
  readonly #arrivals: readonly { readonly start: number; readonly leastAfter: number }[];
  /**
   * Information about each written value. `period` is the time during which the register holds the value.
   * `leastAfter` is the earliest end time among the operations that must be linearized after that period.
   */
  readonly #periods = new Map<string, { readonly period: PeriodRegisterHoldsValue; readonly leastAfter: number }>();
  readonly #spare: ReadonlySet<string>;

  constructor(
    facts: RegisterAccesses,
    { blocks, optionalDeletes }: HistoryGroupedIntoBlocks,
    after: SuccessorBlockEndTimeIndex,
  ) {
    this.#facts = facts;
    this.#chains = blocks.filter(({ periods }) => periods.length > 0);
    const first = this.#chains.reduce((least, { firstEnd }) => Math.min(least, firstEnd), Number.POSITIVE_INFINITY);
    const arriving = [...blocks, ...optionalDeletes].filter(({ exit, periods, entry }) => {
      return exit === 'absence' && (entry === 'anything' || periods.length > 0);
    });
    this.#arrivals = [
      { start: TIME_BEFORE_ALL_OPERATIONS, leastAfter: first },
      ...arriving.map((block) => ({ start: block.exitStart, leastAfter: after.leastAfter(block) })),
    ];
    for (const block of this.#chains) {
      const later = after.leastAfter(block);
      for (const period of block.periods) {
        this.#periods.set(period.value, { period, leastAfter: Math.min(later, period.nextFirstEnd) });
      }
    }
    this.#spare = new Set(facts.spare.map(({ value }) => value));
  }

  /**
   * Returns the failed compare-and-sets that can constrain the linearization order, omitting the redundant ones. They
   * are examined in order of start time, because whether one is redundant can depend on the earlier ones in the result.
   */
  kept(): FailedCas[] {
    const ends: number[] = [];
    const sorted = this.#facts.failedConditions.toSorted((a, b) => a.span.start - b.span.start);
    return sorted.filter((condition) => {
      if (!this.#isKept(condition, ends)) return false;
      ends.splice(indexOfFirstGreaterThan(ends, condition.span.end), 0, condition.span.end);
      return true;
    });
  }

  #isKept({ expected, span }: FailedCas, ends: readonly number[]): boolean {
    if (expected === undefined) {
      if (this.#chains.some((b) => b.firstEnd < b.lastStart && b.firstEnd < span.end && b.lastStart > span.start)) {
        return false;
      }
      return this.#arrivals.some(({ start, leastAfter }) => start < span.start && leastAfter > span.end);
    }
    const found = this.#periods.get(expected);
    if (found === undefined) return this.#spare.has(expected);
    const { period, leastAfter } = found;
    if (leastAfter < span.end) return false;
    const carried = ends[indexOfFirstGreaterThan(ends, period.entryStart)] ?? Number.POSITIVE_INFINITY;
    return Math.min(period.firstEnd, carried) < span.start;
  }
}
