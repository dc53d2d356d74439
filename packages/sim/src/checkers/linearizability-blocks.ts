/**
 * Groups a register's history into blocks. A block is a group of operations that must be adjacent in every
 * linearization.
 *
 * Every write in the history has a unique value, so the register holds each value during only one period. The write of
 * a value, the reads that returned it, and the operation that found and replaced it are therefore consecutive. A chain
 * of compare-and-sets joins several such groups into one block. A linearization is then an order of blocks.
 *
 * Blocks correspond to the "zones" of Gibbons and Korach ("Testing shared memories", SIAM Journal on Computing 26,
 * 1997). They are extended here to handle an absent register, which unlike a value can occur many times:
 *
 * 1. `entry` is the state that the block requires: `anything`, or `absence`.
 * 2. `exit` is the state that the block leaves: `absence`, or `free`. `free` means that the register holds the block's
 *    last value, which no later operation needs.
 * 3. A delete is a block from `anything` to `absence`. A read that found no value is a block from `absence` to
 *    `absence`. Neither writes a value.
 * 4. Block A can precede block B if and only if no operation of B ends before an operation of A starts, that is, if
 *    `B.firstEnd > A.lastStart`. The order within a block is fixed, and this file checks that it agrees with real time.
 */
import { describeValue } from './history.ts';
import {
  TIME_BEFORE_ALL_OPERATIONS,
  type RegisterAccesses,
  type OperationInterval,
  type ReadsAndWritesOfValue,
} from './linearizability-facts.ts';

export interface BlockOfAdjacentOperations {
  readonly entry: 'anything' | 'absence';
  readonly exit: 'free' | 'absence';
  /**
   * The values that this group of operations writes, in order, each with the period during which the register holds it.
   */
  readonly periods: readonly PeriodRegisterHoldsValue[];
  readonly firstEnd: number;
  readonly lastStart: number;
  /** The start time of the first operation in this block. */
  readonly entryStart: number;
  /**
   * The start time of the last operation in this block, if that operation leaves the register absent. The next field,
   * `exitEnd`, is the end time of the same operation.
   */
  readonly exitStart: number;
  readonly exitEnd: number;
}

/** The period during which the register holds one value. */
export interface PeriodRegisterHoldsValue {
  readonly value: string;
  readonly entryStart: number;
  /** The earliest end time among the operations that write or read the value. */
  readonly firstEnd: number;
  /**
   * The latest start time among the operations that write or read the value. If a conditional write replaces the value,
   * that write is included too.
   */
  readonly lastStart: number;
  /**
   * The earliest end time among the operations that come after this value has been replaced. Only operations in the
   * same block count. A block is a group of operations that are adjacent in every linearization, and it may write
   * several values in turn.
   */
  readonly nextFirstEnd: number;
}

export interface HistoryGroupedIntoBlocks {
  readonly blocks: readonly BlockOfAdjacentOperations[];
  readonly optionalDeletes: readonly BlockOfAdjacentOperations[];
  readonly contradiction: string | undefined;
}

export function groupOperationsIntoBlocks(facts: RegisterAccesses): HistoryGroupedIntoBlocks {
  const builder = new ChainBuilder(facts);
  const chains = builder.build();
  const blocks = [...chains, ...facts.deletes.map(deleteBlock), ...facts.absenceSeen.map(absenceBlock)];
  return {
    blocks,
    optionalDeletes: facts.optionalDeletes.map(deleteBlock),
    contradiction: facts.contradiction ?? builder.contradiction ?? describeClash(blocks),
  };
}

/**
 * A quick check for violations that needs no search. It looks for two blocks of operations that real-time order
 * requires each to precede the other, and describes them. The check is complete if written values are unique, the
 * register is never absent and no compare-and-set failed (Gibbons and Korach). Otherwise it still finds most
 * violations.
 */
function describeClash(blocks: readonly BlockOfAdjacentOperations[]): string | undefined {
  const byEnd = blocks.toSorted((a, b) => a.firstEnd - b.firstEnd);
  const ends = byEnd.map(({ firstEnd }) => firstEnd);
  // The blocks (groups of operations) in `byEnd` are sorted by end time. For each position in that list, find the two
  // blocks with the latest start times among the blocks up to that position.
  let latest: readonly BlockOfAdjacentOperations[] = [];
  const latestUpTo = byEnd.map((block) => {
    latest = [...latest, block].sort((a, b) => b.lastStart - a.lastStart).slice(0, 2);
    return latest;
  });
  for (const block of byEnd) {
    const earlier = latestUpTo[indexOfFirstGreaterThan(ends, block.lastStart) - 1] ?? [];
    const other = earlier.find((each) => each !== block);
    if (other !== undefined && other.lastStart > block.firstEnd) {
      return `${describeBlock(block)} and ${describeBlock(other)} each must come before the other`;
    }
  }
  return undefined;
}

function describeBlock({ periods, entry }: BlockOfAdjacentOperations): string {
  const [first] = periods;
  const last = periods.at(-1);
  if (first === undefined || last === undefined) return entry === 'absence' ? 'a read of absence' : 'a delete';
  return first === last ? `the value ${first.value}` : `the values from ${first.value} to ${last.value}`;
}

/** The index of the first element above `limit` in an ascending list. */
export function indexOfFirstGreaterThan(ascending: readonly number[], limit: number): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ascending[middle] ?? 0) > limit) high = middle;
    else low = middle + 1;
  }
  return low;
}

/**
 * An index that answers one query: given a block, what is the earliest end time among the value-writing blocks that
 * must come after it? A block is a group of operations that must be adjacent in a linearization.
 */
export class SuccessorBlockEndTimeIndex {
  readonly #starts: readonly number[];
  /**
   * A precomputed table over the value-writing blocks (groups of operations), sorted by `lastStart`. Element `i` holds
   * the two blocks with the earliest `firstEnd` among the blocks from position `i` onwards.
   */
  readonly #least: (readonly BlockOfAdjacentOperations[])[] = [];

  constructor(blocks: readonly BlockOfAdjacentOperations[]) {
    const sorted = blocks.filter(({ periods }) => periods.length > 0).sort((a, b) => a.lastStart - b.lastStart);
    this.#starts = sorted.map(({ lastStart }) => lastStart);
    let least: readonly BlockOfAdjacentOperations[] = [];
    for (let at = sorted.length - 1; at >= 0; at -= 1) {
      least = [...least, sorted[at] as BlockOfAdjacentOperations].sort((a, b) => a.firstEnd - b.firstEnd).slice(0, 2);
      this.#least[at] = least;
    }
  }

  leastAfter(block: BlockOfAdjacentOperations): number {
    const least = this.#least[indexOfFirstGreaterThan(this.#starts, block.firstEnd)] ?? [];
    return least.find((other) => other !== block)?.firstEnd ?? Number.POSITIVE_INFINITY;
  }
}

function deleteBlock(span: OperationInterval): BlockOfAdjacentOperations {
  return { ...absenceBlock(span), entry: 'anything' };
}

function absenceBlock({ start, end }: OperationInterval): BlockOfAdjacentOperations {
  return {
    entry: 'absence',
    exit: 'absence',
    periods: [],
    firstEnd: end,
    lastStart: start,
    entryStart: start,
    exitStart: start,
    exitEnd: end,
  };
}

class ChainBuilder {
  contradiction: string | undefined;
  readonly #facts: RegisterAccesses;

  constructor(facts: RegisterAccesses) {
    this.#facts = facts;
  }

  build(): BlockOfAdjacentOperations[] {
    const blocks: BlockOfAdjacentOperations[] = [];
    let placed = 0;
    for (const root of this.#facts.values.values()) {
      if (root.from !== 'anything' && root.from.value !== undefined) continue;
      const chain = this.#chainFrom(root);
      placed += chain.length;
      blocks.push(this.#blockOf(root, chain));
    }
    if (placed < this.#facts.values.size) {
      this.contradiction ??= 'some compare-and-sets depend on each other in a cycle';
    }
    return blocks;
  }

  #chainFrom(root: ReadsAndWritesOfValue): ReadsAndWritesOfValue[] {
    const chain: ReadsAndWritesOfValue[] = [];
    for (let facts: ReadsAndWritesOfValue | undefined = root; facts !== undefined;) {
      chain.push(facts);
      if (facts.replacers.length > 1) {
        const ids = facts.replacers.map(({ operation }) => `#${operation?.id}`).join(' and ');
        this.contradiction ??= `${ids} each found and replaced ${describeValue(facts.value)}, which was written only once`;
      }
      const next: string | undefined = facts.replacedBy[0];
      facts = next === undefined ? undefined : this.#facts.values.get(next);
    }
    return chain;
  }

  #blockOf(root: ReadsAndWritesOfValue, chain: readonly ReadsAndWritesOfValue[]): BlockOfAdjacentOperations {
    const exit = chain.at(-1)?.replacers[0];
    const groups = [...chain.flatMap(({ writer, readers }) => [asList(writer), readers]), asList(exit)];
    let lastStart = TIME_BEFORE_ALL_OPERATIONS;
    for (const group of groups) {
      const late = group.find(({ end }) => end < lastStart);
      if (late !== undefined) {
        this.contradiction ??= `#${late.operation?.id} ended before the start of an operation that must precede it`;
      }
      lastStart = group.reduce((max, { start }) => Math.max(max, start), lastStart);
    }
    const periods = periodsOf(chain, exit);
    return {
      entry: root.from === 'anything' ? 'anything' : 'absence',
      exit: exit === undefined ? 'free' : 'absence',
      periods,
      firstEnd: periods.reduce(
        (least, { firstEnd, nextFirstEnd }) => Math.min(least, firstEnd, nextFirstEnd),
        Number.POSITIVE_INFINITY,
      ),
      lastStart,
      entryStart: root.writer?.start ?? TIME_BEFORE_ALL_OPERATIONS,
      exitStart: exit?.start ?? TIME_BEFORE_ALL_OPERATIONS,
      exitEnd: exit?.end ?? Number.POSITIVE_INFINITY,
    };
  }
}

function periodsOf(
  chain: readonly ReadsAndWritesOfValue[],
  exit: OperationInterval | undefined,
): PeriodRegisterHoldsValue[] {
  let nextFirstEnd = exit?.end ?? Number.POSITIVE_INFINITY;
  const periods = chain.toReversed().map(({ value, writer, readers, replacers }) => {
    const holders = [...asList(writer), ...readers];
    const firstEnd = holders.reduce((least, { end }) => Math.min(least, end), Number.POSITIVE_INFINITY);
    const lastStart = [...holders, ...replacers].reduce(
      (max, { start }) => Math.max(max, start),
      TIME_BEFORE_ALL_OPERATIONS,
    );
    const period: PeriodRegisterHoldsValue = {
      value,
      entryStart: writer?.start ?? TIME_BEFORE_ALL_OPERATIONS,
      firstEnd,
      lastStart,
      nextFirstEnd,
    };
    nextFirstEnd = Math.min(nextFirstEnd, firstEnd);
    return period;
  });
  return periods.reverse();
}

function asList(span: OperationInterval | undefined): readonly OperationInterval[] {
  return span === undefined ? [] : [span];
}
