/**
 * The linearizability checker for registers. It searches for an order of the operations on a key that respects real
 * time and explains every reply (Herlihy and Wing 1990). The search follows Wing and Gong 1993 and Lowe 2017, but
 * orders groups of operations instead of single ones.
 *
 * 1. The verdicts `legal` (linearizable) and `illegal` (not linearizable) are exact. A search that exceeds its limits
 *    returns `undecided`, never `legal`.
 * 2. The values written to a key must be unique (`history.ts`). A duplicate is a bug in the workload, and throws
 *    InvariantError.
 * 3. Every prefix of a linearizable history is linearizable, if operations without a reply count as having an unknown
 *    outcome. A binary search can therefore find the shortest prefix that is not linearizable. That prefix ends with
 *    the first reply that no order can explain.
 */
import { assert } from '@torc/base/assert';
import { compareHistoryMoments, type HistoryMoment, type Operation, type RegisterValue } from './history.ts';
import { groupOperationsIntoBlocks } from './linearizability-blocks.ts';
import { explainViolation } from './linearizability-explanation.ts';
import { collectRegisterAccesses } from './linearizability-facts.ts';
import { LinearizationSearch, type SearchLimits } from './linearizability-search.ts';

export interface RegisterCheckOptions {
  /** The register's value before the history. */
  readonly initial?: RegisterValue;
  readonly limits?: SearchLimits;
}

export type RegisterVerdict =
  | { readonly verdict: 'legal'; readonly states: number }
  | { readonly verdict: 'undecided'; readonly states: number }
  | { readonly verdict: 'illegal'; readonly states: number; readonly explanation: ViolationExplanation };

export interface ViolationExplanation {
  /**
   * The shortest prefix of the history that is not linearizable. An operation whose reply came after the end of the
   * prefix is included with an unknown outcome.
   */
  readonly prefix: readonly Operation[];
  /** The operation whose reply made the history non-linearizable. That reply is the last event in `prefix`. */
  readonly last: Operation;
  /** The operations in `prefix` that overlap in time with the operation `last`. */
  readonly overlapping: readonly Operation[];
  /**
   * The values that the operation `last` could have returned without violating linearizability, if it returns a value.
   * Only recently written values are considered.
   */
  readonly possible: readonly RegisterValue[];
  /** The explanation of the violation, as human-readable, multi-line text. */
  readonly text: string;
}

const LIMITS: SearchLimits = { maxStates: 1_000_000, maxMemory: 1 << 25 };

/**
 * Limits for the extra searches that build the explanation of a linearizability violation. One explanation takes about
 * fifty searches, so these limits are tighter than `LIMITS`. As a result, the explanation may be less precise.
 */
const EXPLANATION_LIMITS: SearchLimits = { maxStates: 20_000, maxMemory: 1 << 22 };

/** Checks whether the operations on one key are linearizable. */
export function checkRegister(operations: readonly Operation[], options: RegisterCheckOptions = {}): RegisterVerdict {
  const [first] = operations;
  assert(
    operations.every(({ key }) => key === first?.key),
    'linearizability: the operations of one key',
  );
  const { verdict, states, contradiction } = judge(operations, options);
  if (verdict !== 'illegal') return { verdict, states };
  const brief: RegisterCheckOptions = { ...options, limits: EXPLANATION_LIMITS };
  const { prefix, why } = shortestIllegal(operations, brief, contradiction);
  const isLegal = (changed: readonly Operation[]): boolean => judge(changed, brief).verdict === 'legal';
  return { verdict, states, explanation: explainViolation(prefix, why, isLegal, options.initial) };
}

interface Judgement {
  readonly verdict: RegisterVerdict['verdict'];
  readonly states: number;
  readonly contradiction: string | undefined;
}

function judge(operations: readonly Operation[], { initial, limits }: RegisterCheckOptions): Judgement {
  const facts = collectRegisterAccesses(operations, initial);
  const blocks = groupOperationsIntoBlocks(facts);
  const { contradiction } = blocks;
  if (contradiction !== undefined) return { verdict: 'illegal', states: 0, contradiction };
  const search = new LinearizationSearch(facts, blocks, limits ?? LIMITS);
  const verdict = search.run(initial);
  return { verdict, states: search.states, contradiction };
}

/**
 * Returns the shortest prefix of the history that the search can prove non-linearizable within its limits, and a
 * description of the contradiction if one is evident without a search.
 */
function shortestIllegal(
  operations: readonly Operation[],
  options: RegisterCheckOptions,
  contradiction: string | undefined,
): { readonly prefix: readonly Operation[]; readonly why: string | undefined } {
  const moments = operations
    .flatMap(({ invoked, replied }) => (replied === undefined ? [invoked] : [invoked, replied]))
    .sort(compareHistoryMoments);
  let why = contradiction;
  // Binary search over the length of the prefix. Initially the empty prefix is known to be linearizable (`legal`), and
  // the full history is known not to be (`illegal`).
  let legal = 0;
  let illegal = moments.length;
  while (illegal - legal > 1) {
    const middle = (legal + illegal) >>> 1;
    const judged = judge(prefixOf(operations, moments[middle - 1] as HistoryMoment), options);
    if (judged.verdict === 'illegal') {
      illegal = middle;
      why = judged.contradiction;
    } else {
      legal = middle;
    }
  }
  return { prefix: prefixOf(operations, moments[illegal - 1] as HistoryMoment), why };
}

/**
 * Returns the history up to and including the moment `until`. Operations that had no reply by then get an unknown
 * outcome.
 */
function prefixOf(operations: readonly Operation[], until: HistoryMoment): Operation[] {
  return operations
    .filter(({ invoked }) => compareHistoryMoments(invoked, until) <= 0)
    .map((operation) => {
      const { replied } = operation;
      const open = replied === undefined || compareHistoryMoments(replied, until) > 0;
      return open ? { ...operation, replied: undefined, reply: { outcome: 'unknown' } } : operation;
    });
}
