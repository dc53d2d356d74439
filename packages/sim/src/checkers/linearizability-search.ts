/**
 * Searches for a linearization of one register's history. The search orders blocks, which are groups of operations that
 * must be adjacent (`linearizability-blocks.ts`). The order must respect real time, the register state that each block
 * requires, and the failed compare-and-sets (`linearizability-conditions.ts`). The search is depth first, places one
 * block at a time, and memoizes dead ends.
 *
 * A block requires either an absent register or nothing. It leaves the register either absent or with a "free" value,
 * one that no later operation needs. An "overwrite" is a block that requires nothing and leaves a free value.
 *
 * Most steps need no branching, because some block can safely be placed next: if any order completes the history, then
 * one that starts with this block does too. These rules choose among the blocks that real time allows next:
 *
 * 1. While the register is absent, a read that found it absent is placed at once. It does not change the state, so no
 *    other block depends on its position.
 * 2. While the value is free, an overwrite is placed at once. It replaces a value that no operation needs. At any later
 *    position it would also leave a free value, so the block that follows it there requires nothing.
 * 3. If the register is absent and rule 1 does not apply, the next block either writes a value or deletes again. By the
 *    argument of rule 2, an overwrite may go first, unless the order continues with a block that requires absence.
 *    Among the blocks that require absence, the one with the earliest end time (`firstEnd`) goes first: swapping it
 *    with another makes neither too late. Such a block also goes before the overwrites, which can just as well follow
 *    it.
 * 4. If the value is free and rule 2 does not apply, the next block must leave the register absent. Again the one with
 *    the earliest end time goes first.
 *
 * Failed compare-and-sets (CAS) can invalidate rules 2 to 4. A block may be needed at a later position, to replace a
 * value before a failed CAS ends. Placed earlier, it may also write a value that a failed CAS expected. So these rules
 * apply only to a *safe* block (`#isSafe`). A block is safe if no failed CAS expects its values, and none ends between
 * the block's start and the earliest end of an operation that must follow the block. Among the blocks that leave the
 * register absent, only those that write values need to be safe for the swap. If no block is safe, all are tried.
 *
 * A history without failed compare-and-sets therefore takes one step per block. Other histories branch only near them.
 */
import {
  indexOfFirstGreaterThan,
  SuccessorBlockEndTimeIndex,
  type BlockOfAdjacentOperations,
  type HistoryGroupedIntoBlocks,
} from './linearizability-blocks.ts';
import { buildFailedCasConstraints, type FailedCasConstraints } from './linearizability-conditions.ts';
import { TIME_BEFORE_ALL_OPERATIONS, type RegisterAccesses, type UnobservedWrite } from './linearizability-facts.ts';
import type { RegisterValue } from './history.ts';
import { NotYetLinearizedOperationBlocks } from './linearizability-lists.ts';

export type SearchVerdict = 'legal' | 'illegal' | 'undecided';

export interface SearchLimits {
  /** Maximum number of search states to visit before giving up. */
  readonly maxStates: number;
  /** Maximum total length of the memoized search states, in characters, before giving up. */
  readonly maxMemory: number;
}

/**
 * A state of the search: the register's value after the operations linearized so far, and the constraints that they put
 * on the next operation.
 */
interface SearchState {
  readonly value: RegisterValue;
  /**
   * The earliest end time among the operations linearized since the register last became absent. Meaningful only while
   * it is absent.
   */
  readonly firstEnd: number;
  /**
   * A deadline: the next operation in the linearization must start before this time. It comes from the failed
   * compare-and-sets that expected the register's current value. The value must have been replaced before each of them
   * ended, so the deadline is the earliest of their end times.
   */
  readonly leaveBy: number;
  readonly usedDeletes: number;
  /**
   * The optional writes that the search has added to the linearization so far. A write is optional if its outcome is
   * unknown and its value was never read. The elements are indexes into `RegisterAccesses.spare`, in ascending order.
   */
  readonly usedSpare: readonly number[];
}

/**
 * How many deletes and writes with an unknown outcome the search has added to the linearization order. Each can be
 * added only once, so lower counts leave the search more options.
 */
interface Used {
  deletes: number;
  fromAnything: number;
  fromAbsence: number;
}

/**
 * What the search adds to the linearization next:
 * - `block`: a group of operations that must be adjacent;
 * - `spare`: a write whose outcome is unknown and whose value was never read;
 * - `delete`: a delete whose outcome is unknown.
 */
type Choice = { readonly kind: 'block' | 'spare'; readonly number: number } | { readonly kind: 'delete' };

interface Frame {
  readonly place: SearchState;
  readonly choices: readonly Choice[];
  next: number;
  /**
   * The index of the block (group of operations) that the search added to the linearization at this step, if any. On
   * backtracking, that block is put back among the remaining blocks.
   */
  taken: number | undefined;
}

export class LinearizationSearch {
  readonly #facts: RegisterAccesses;
  readonly #blocks: HistoryGroupedIntoBlocks;
  readonly #conditions: FailedCasConstraints;
  readonly #lists: NotYetLinearizedOperationBlocks;
  readonly #limits: SearchLimits;
  readonly #safe: readonly boolean[];
  /**
   * Memo of the search states visited so far at which there were several choices. Each maps to the counts of
   * unknown-outcome operations used to reach it. The depth-first search stops at its first success, so any state that
   * it has backtracked from is a dead end.
   */
  readonly #visited = new Map<string, readonly Used[]>();
  #memory = 0;
  states = 0;

  constructor(facts: RegisterAccesses, blocks: HistoryGroupedIntoBlocks, limits: SearchLimits) {
    this.#facts = facts;
    this.#blocks = blocks;
    this.#lists = new NotYetLinearizedOperationBlocks(blocks.blocks);
    this.#limits = limits;
    const after = new SuccessorBlockEndTimeIndex(blocks.blocks);
    this.#conditions = buildFailedCasConstraints(facts, blocks, after);
    this.#safe = blocks.blocks.map((block) => this.#isSafe(block, after));
  }

  run(initial: RegisterValue): SearchVerdict {
    const stack: Frame[] = [];
    let place: SearchState | undefined = {
      value: initial,
      firstEnd: TIME_BEFORE_ALL_OPERATIONS,
      leaveBy: initial === undefined ? this.#leaveBy(undefined, TIME_BEFORE_ALL_OPERATIONS) : Number.POSITIVE_INFINITY,
      usedDeletes: 0,
      usedSpare: [],
    };
    for (;;) {
      if (place !== undefined) {
        if (this.#lists.isEmpty() && place.leaveBy === Number.POSITIVE_INFINITY) return 'legal';
        this.states += 1;
        if (this.states > this.#limits.maxStates || this.#memory > this.#limits.maxMemory) return 'undecided';
        stack.push({ place, choices: this.#choicesAt(place), next: 0, taken: undefined });
      }
      const frame = stack.at(-1);
      if (frame === undefined) return 'illegal';
      if (frame.taken !== undefined) this.#lists.putBack(frame.taken);
      const choice = frame.choices[frame.next];
      frame.next += 1;
      frame.taken = choice?.kind === 'block' ? choice.number : undefined;
      if (choice === undefined) stack.pop();
      place = choice === undefined ? undefined : this.#take(choice, frame.place);
    }
  }

  /**
   * Appends the chosen operations to the linearization order, and returns the resulting search state. Returns
   * `undefined` if this leaves a failed compare-and-set with no moment at which it could have failed.
   */
  #take(choice: Choice, place: SearchState): SearchState | undefined {
    switch (choice.kind) {
      case 'block':
        this.#lists.take(choice.number);
        return this.#after(this.#block(choice.number), place);
      case 'delete': {
        const after = this.#after(this.#blocks.optionalDeletes[place.usedDeletes] as BlockOfAdjacentOperations, place);
        return after === undefined ? undefined : { ...after, usedDeletes: place.usedDeletes + 1 };
      }
      case 'spare': {
        const { value } = this.#facts.spare[choice.number] as UnobservedWrite;
        const usedSpare = [...place.usedSpare, choice.number].sort((a, b) => a - b);
        return { ...place, value, usedSpare, leaveBy: this.#leaveBy(value, place.leaveBy) };
      }
    }
  }

  #after({ periods, exit, exitEnd }: BlockOfAdjacentOperations, place: SearchState): SearchState | undefined {
    let carried = place.leaveBy;
    let value: RegisterValue;
    for (const period of periods) {
      value = period.value;
      carried = this.#leaveBy(value, Math.min(period.firstEnd, carried));
      if (period.lastStart > carried) return undefined;
    }
    if (exit === 'free') return { ...place, value, leaveBy: carried };
    const goesOn = place.value === undefined && periods.length === 0;
    const firstEnd = Math.min(goesOn ? place.firstEnd : carried, exitEnd);
    return { ...place, value: undefined, firstEnd, leaveBy: this.#leaveBy(undefined, firstEnd) };
  }

  #leaveBy(value: RegisterValue, firstEnd: number): number {
    return this.#conditions.limits.get(value)?.leaveBy(firstEnd) ?? Number.POSITIVE_INFINITY;
  }

  #choicesAt(place: SearchState): readonly Choice[] {
    const choices = place.value === undefined ? this.#choicesInAbsence(place) : this.#choicesAfterValue(place);
    if (choices.length < 2) return choices;
    return this.#isWorthTrying(place) ? choices : [];
  }

  /**
   * Returns false if the search has already failed from a state that was at least as promising. Such a state had the
   * same remaining operations and register state, and had used up no more deletes and writes with an unknown outcome.
   *
   * Unconditional writes whose values cannot matter to any failed compare-and-set are compared only by their count.
   * They are interchangeable, because a write with an unknown outcome may take effect at any time after its start.
   */
  #isWorthTrying(place: SearchState): boolean {
    const { value, leaveBy, firstEnd } = place;
    const leastEnd = this.#leastEnd(place);
    const singular: number[] = [];
    const used: Used = { deletes: place.usedDeletes, fromAnything: 0, fromAbsence: 0 };
    for (const number of place.usedSpare) {
      const spare = this.#facts.spare[number] as UnobservedWrite;
      if (this.#leaveBy(spare.value, leastEnd) !== Number.POSITIVE_INFINITY) singular.push(number);
      else if (spare.from === 'anything') used.fromAnything += 1;
      else if (spare.from.value === undefined) used.fromAbsence += 1;
    }
    // Build the memoization key of this search state. The register's value is included only if a failed compare-and-set
    // requires that value to be replaced by some deadline (`leaveBy`). Otherwise the value does not affect the rest of
    // the search.
    const what = value === undefined ? `-${firstEnd}` : leaveBy === Number.POSITIVE_INFINITY ? '' : `=${value}`;
    const name = `${leaveBy},${singular.join()}:${this.#lists.name()}:${what}`;
    const before = this.#visited.get(name) ?? [];
    if (before.some((other) => usesNoMore(other, used))) return false;
    this.#visited.set(name, [...before.filter((other) => !usesNoMore(used, other)), used]);
    this.#memory += name.length;
    return true;
  }

  /**
   * Returns a lower bound on the end times of all operations that can still affect the search. These operations are:
   * - those not yet placed in the linearization order;
   * - failed compare-and-sets that are still waiting for the register's value to change;
   * - failed compare-and-sets that start after one of the above has ended.
   */
  #leastEnd(place: SearchState): number {
    return Math.min(place.leaveBy, this.#lists.firstEnd());
  }

  #choicesAfterValue(place: SearchState): readonly Choice[] {
    const ready = this.#ready(place);
    const free = this.#only(ready, 'anything', 'free');
    const safe = free.find((at) => this.#safe[at]);
    if (safe !== undefined) return [blockChoice(safe)];
    return [...free.map(blockChoice), ...this.#toAbsence(ready, place), ...this.#spares(place)];
  }

  #choicesInAbsence(place: SearchState): readonly Choice[] {
    const ready = this.#ready(place);
    const around = this.#only(ready, 'absence', 'absence');
    const harmless = around.find((at) => this.#safe[at] === true || this.#block(at).periods.length === 0);
    if (harmless !== undefined) return [blockChoice(harmless)];
    const { away, isEnough } = this.#outOfAbsence(ready);
    const needAbsence = [...around, ...away].map(blockChoice);
    if (isEnough) return needAbsence;
    const free = this.#only(ready, 'anything', 'free');
    const safe = free.find((at) => this.#safe[at]);
    if (safe !== undefined) return [...needAbsence, blockChoice(safe)];
    return [...needAbsence, ...free.map(blockChoice), ...this.#toAbsence(ready, place), ...this.#spares(place)];
  }

  /**
   * Finds the choices for giving an absent register a value. `away` in the result lists the blocks (groups of
   * operations) that may come next and that require the register to be absent. If no failed compare-and-set expects any
   * of their values, they are interchangeable, and only the one that ends first is listed. `isEnough` in the result
   * means that the search need not try any other choice.
   */
  #outOfAbsence(ready: readonly number[]): { readonly away: readonly number[]; readonly isEnough: boolean } {
    const away = this.#byFirstEnd(this.#only(ready, 'absence', 'free'));
    const [first] = away;
    if (first === undefined || away.some((at) => !this.#isQuiet(this.#block(at)))) return { away, isEnough: false };
    return { away: [first], isEnough: this.#safe[first] === true };
  }

  /**
   * Returns the possible next steps of the linearization that leave the register absent, ordered by earliest end time.
   * The list stops at the first step that cannot invalidate a failed compare-and-set (`#isSafe`), because later
   * alternatives need not be tried.
   */
  #toAbsence(ready: readonly number[], place: SearchState): readonly Choice[] {
    const choices: Choice[] = [];
    for (const at of this.#byFirstEnd(this.#only(ready, 'anything', 'absence'))) {
      choices.push(blockChoice(at));
      if (this.#safe[at] === true || this.#block(at).periods.length === 0) return choices;
    }
    const deletion = this.#blocks.optionalDeletes[place.usedDeletes];
    // Offer a delete with an unknown outcome as a choice only if the register has a value. Otherwise it would change
    // nothing.
    const isUseful = place.value !== undefined && deletion !== undefined;
    if (isUseful && this.#isOpen(deletion.entryStart, place)) choices.push({ kind: 'delete' });
    return choices;
  }

  /**
   * Returns the writes that the search could use to replace the register's current value, from among those whose
   * outcome is unknown and whose value was never read. Writes whose values cannot matter to any failed compare-and-set
   * are interchangeable, so only one of them is returned. A conditional write is preferred, because an unconditional
   * one can still be used later.
   */
  #spares(place: SearchState): readonly Choice[] {
    if (place.leaveBy === Number.POSITIVE_INFINITY) return [];
    const leastEnd = this.#leastEnd(place);
    const choices: Choice[] = [];
    let plain: { readonly number: number; readonly from: UnobservedWrite['from'] } | undefined;
    for (const [number, { value, from, start }] of this.#facts.spare.entries()) {
      if (!this.#isOpen(start, place)) break;
      if (place.usedSpare.includes(number) || (from !== 'anything' && from.value !== place.value)) continue;
      if (this.#leaveBy(value, leastEnd) !== Number.POSITIVE_INFINITY) choices.push({ kind: 'spare', number });
      else if (plain === undefined || (plain.from === 'anything' && from !== 'anything')) plain = { number, from };
    }
    return plain === undefined ? choices : [{ kind: 'spare', number: plain.number }, ...choices];
  }

  /** Whether an operation with an unknown outcome that started at `start` may come next in the linearization order. */
  #isOpen(start: number, place: SearchState): boolean {
    return start < place.leaveBy && start < this.#lists.firstEnd();
  }

  /**
   * Returns the blocks of operations that may come next in the linearization. They must respect real-time order, and
   * must start before `place.leaveBy`, the deadline imposed by failed compare-and-sets.
   */
  #ready(place: SearchState): number[] {
    return this.#lists.ready().filter((at) => this.#block(at).entryStart < place.leaveBy);
  }

  #only(
    numbers: readonly number[],
    entry: BlockOfAdjacentOperations['entry'],
    exit: BlockOfAdjacentOperations['exit'],
  ): number[] {
    return numbers.filter((at) => this.#block(at).entry === entry && this.#block(at).exit === exit);
  }

  #byFirstEnd(numbers: readonly number[]): number[] {
    return numbers.toSorted((a, b) => this.#block(a).firstEnd - this.#block(b).firstEnd);
  }

  #block(at: number): BlockOfAdjacentOperations {
    return this.#blocks.blocks[at] as BlockOfAdjacentOperations;
  }

  /** Whether no failed compare-and-set expects any of the block's values. */
  #isQuiet({ periods }: BlockOfAdjacentOperations): boolean {
    return periods.every(({ value }) => !this.#conditions.limits.has(value));
  }

  /**
   * Whether a block (a group of operations) can be linearized next without making any failed compare-and-set (CAS)
   * impossible. A CAS can only have failed if, at some moment during it, the register differed from its expected value.
   *
   * The block is safe if no failed CAS expected a value that the block writes, and each failed CAS is in one of two
   * cases:
   * 1. The CAS ended before the block started, so it cannot depend on the block.
   * 2. The CAS ended after time T, the earliest end time of some block that must follow this one. Every operation
   *    linearized up to that later block started before T, and so before the CAS ended. The CAS can be linearized among
   *    those operations.
   */
  #isSafe(block: BlockOfAdjacentOperations, after: SuccessorBlockEndTimeIndex): boolean {
    if (!this.#isQuiet(block)) return false;
    const end = this.#conditions.ends[indexOfFirstGreaterThan(this.#conditions.ends, block.entryStart)];
    return end === undefined || end > after.leastAfter(block);
  }
}

function usesNoMore(a: Used, b: Used): boolean {
  return a.deletes <= b.deletes && a.fromAnything <= b.fromAnything && a.fromAbsence <= b.fromAbsence;
}

function blockChoice(number: number): Choice {
  return { kind: 'block', number };
}
