/**
 * Extracts from one register's history the facts that a linearization must be consistent with. For each value, these
 * are the operations that wrote, read and replaced it, and the failed compare-and-sets that expected it.
 *
 * Times are replaced by ranks, which are distinct integers in the same order. An operation that may take effect at any
 * later time ends at Infinity.
 *
 * A write whose outcome is unknown and whose value was never observed is optional. Such writes are kept in a separate
 * list, `spare`. A linearization need not contain them. It may use each of them once, at any time after its invocation,
 * to explain why a compare-and-set failed.
 *
 * Making these writes optional does not change the verdict. In a linearization that contains such a write, it is
 * followed by a failed compare-and-set, by another write, or by nothing. Removing it leaves all reads and writes legal,
 * so only a failed compare-and-set can depend on it.
 *
 * Deletes with an unknown outcome are not put in `spare`. Every written value is unique, but all deletes produce the
 * same state, so a read does not reveal which delete it observed.
 */
import { assert } from '@torc/base/assert';
import {
  compareHistoryMoments,
  describeValue,
  writtenValue,
  type HistoryMoment,
  type Operation,
  type RegisterValue,
} from './history.ts';

/**
 * An operation with its start and end as ranks in the order of all events. `end` is Infinity if it may take effect at
 * any later time.
 */
export interface OperationInterval {
  readonly operation: Operation | undefined;
  readonly start: number;
  readonly end: number;
}

/** The operations that wrote, read and replaced one value of the register. */
export interface ReadsAndWritesOfValue {
  readonly value: string;
  writer: OperationInterval | undefined;
  /**
   * The precondition of the write that produced this value. `{ value }` means that the register had to hold that value,
   * or had to be absent if it is `undefined`. `anything` means that the write was unconditional.
   */
  from: { readonly value: RegisterValue } | 'anything';
  /**
   * Whether the outcome of the operation that wrote this value is unknown, so that the write may never have happened.
   */
  optional: boolean;
  readonly readers: OperationInterval[];
  /** Applied operations that found this value and replaced it. */
  readonly replacers: OperationInterval[];
  /** The value that each operation in `replacers` wrote. */
  readonly replacedBy: RegisterValue[];
  /**
   * Whether the register must have held this value at some time, because an operation saw it or its write is known to
   * have been applied.
   */
  needed: boolean;
}

export interface FailedCas {
  readonly span: OperationInterval;
  readonly expected: RegisterValue;
}

/** A write whose outcome is unknown and whose value was never read. A linearization may include it or leave it out. */
export interface UnobservedWrite {
  readonly value: string;
  readonly from: ReadsAndWritesOfValue['from'];
  readonly start: number;
}

export interface RegisterAccesses {
  readonly values: ReadonlyMap<string, ReadsAndWritesOfValue>;
  /** Reads and deletes that found the register absent. */
  readonly absenceSeen: readonly OperationInterval[];
  readonly deletes: readonly OperationInterval[];
  /** Deletes with an unknown outcome, ordered by start. */
  readonly optionalDeletes: readonly OperationInterval[];
  readonly failedConditions: readonly FailedCas[];
  /** Writes whose outcome is unknown and whose value no operation returned, ordered by start time. */
  readonly spare: readonly UnobservedWrite[];
  /**
   * A description of why the history is not linearizable, if that is evident without a search. Otherwise `undefined`.
   */
  readonly contradiction: string | undefined;
}

/** The logical time of the initial state, which precedes all operations. */
export const TIME_BEFORE_ALL_OPERATIONS = -1;

export function collectRegisterAccesses(operations: readonly Operation[], initial: RegisterValue): RegisterAccesses {
  return new AccessCollector(operations, initial).facts();
}

class AccessCollector {
  readonly #values = new Map<string, ReadsAndWritesOfValue>();
  readonly #absenceSeen: OperationInterval[] = [];
  readonly #deletes: OperationInterval[] = [];
  readonly #optionalDeletes: OperationInterval[] = [];
  readonly #failedConditions: FailedCas[] = [];
  /** The write operations that the store rejected, indexed by the value that each tried to write. */
  readonly #rejected = new Map<string, Operation>();
  #contradiction: string | undefined;

  constructor(operations: readonly Operation[], initial: RegisterValue) {
    if (initial !== undefined) {
      this.#wrote(
        initial,
        { operation: undefined, start: TIME_BEFORE_ALL_OPERATIONS, end: TIME_BEFORE_ALL_OPERATIONS },
        'anything',
        false,
      );
    }
    for (const span of ranked(operations)) this.#take(span);
  }

  facts(): RegisterAccesses {
    for (const facts of this.#values.values()) {
      const seen = facts.readers.length > 0 || facts.replacers.length > 0;
      if (seen || (facts.writer !== undefined && !facts.optional)) this.#need(facts);
    }
    const spare: UnobservedWrite[] = [];
    for (const [value, { needed, writer, from }] of this.#values) {
      if (needed) continue;
      this.#values.delete(value);
      // Record the unobserved write of this value as optional. A value can also have no writer, if it only appeared as
      // the expected value of a compare-and-set. There is nothing to record in that case.
      if (writer !== undefined) spare.push({ value, from, start: writer.start });
    }
    return {
      values: this.#values,
      absenceSeen: this.#absenceSeen,
      deletes: this.#deletes,
      optionalDeletes: this.#optionalDeletes.sort((a, b) => a.start - b.start),
      failedConditions: this.#failedConditions,
      spare: spare.sort((a, b) => a.start - b.start),
      contradiction: this.#contradiction,
    };
  }

  #take(span: OperationInterval): void {
    const { operation } = span;
    if (operation === undefined) return;
    const { request, reply } = operation;
    if (reply.outcome === 'rejected') {
      this.#takeRejected(span, operation);
      return;
    }
    const optional = reply.outcome === 'unknown';
    switch (request.kind) {
      case 'read':
        if (reply.outcome === 'applied') this.#saw(reply.returned, span);
        return;
      case 'write':
        this.#wrote(request.value, span, 'anything', optional);
        return;
      case 'delete':
        (optional ? this.#optionalDeletes : this.#deletes).push(span);
        return;
      case 'compare-and-set':
        this.#wrote(request.value, span, { value: request.expected }, optional);
        return;
      case 'read-modify-write':
        // A read-modify-write with an unknown outcome did not report the old value, so treat it as an unconditional
        // write or delete.
        if (reply.outcome === 'applied') this.#replaced(span, reply.returned, request.value);
        else if (request.value === undefined) this.#optionalDeletes.push(span);
        else this.#wrote(request.value, span, 'anything', true);
    }
  }

  #takeRejected(span: OperationInterval, operation: Operation): void {
    const { request, reply } = operation;
    const value = writtenValue(request);
    if (value !== undefined) {
      this.#claim(value);
      this.#rejected.set(value, operation);
    }
    if (request.kind === 'compare-and-set' && reply.outcome === 'rejected' && reply.conditionFailed === true) {
      this.#failedConditions.push({ span, expected: request.expected });
    }
  }

  #replaced(span: OperationInterval, found: RegisterValue, value: RegisterValue): void {
    if (value !== undefined) {
      this.#wrote(value, span, { value: found }, false);
    } else if (found === undefined) {
      this.#absenceSeen.push(span);
    } else {
      const facts = this.#factsOf(found);
      facts.replacers.push(span);
      facts.replacedBy.push(undefined);
    }
  }

  #saw(value: RegisterValue, span: OperationInterval): void {
    if (value === undefined) this.#absenceSeen.push(span);
    else this.#factsOf(value).readers.push(span);
  }

  #wrote(value: string, span: OperationInterval, from: ReadsAndWritesOfValue['from'], optional: boolean): void {
    this.#claim(value);
    const facts = this.#factsOf(value);
    facts.writer = span;
    facts.from = from;
    facts.optional = optional;
  }

  #claim(value: string): void {
    const once = this.#values.get(value)?.writer === undefined && !this.#rejected.has(value);
    assert(once, `linearizability: the value ${value} is written once`);
  }

  /**
   * Records that the register must have held this value at some time. If a conditional write produced the value, the
   * value that it replaced must have been held too, and so on backwards.
   */
  #need(first: ReadsAndWritesOfValue): void {
    let facts = first;
    while (!facts.needed) {
      facts.needed = true;
      const { writer, from, value } = facts;
      if (writer === undefined) this.#contradiction = this.#describeMissing(facts);
      if (writer === undefined || from === 'anything' || from.value === undefined) return;
      facts = this.#factsOf(from.value);
      facts.replacers.push(writer);
      facts.replacedBy.push(value);
    }
  }

  #describeMissing({ value, readers, replacers }: ReadsAndWritesOfValue): string {
    const [seenBy] = [...readers, ...replacers];
    const by = seenBy?.operation === undefined ? '' : ` by #${seenBy.operation.id}`;
    const rejected = this.#rejected.get(value);
    const why =
      rejected === undefined ? 'was never written' : `was written only by the rejected operation #${rejected.id}`;
    return `${describeValue(value)} was seen${by}, which ${why}`;
  }

  #factsOf(value: string): ReadsAndWritesOfValue {
    const known = this.#values.get(value);
    if (known !== undefined) return known;
    const facts: ReadsAndWritesOfValue = {
      value,
      writer: undefined,
      from: 'anything',
      optional: false,
      readers: [],
      replacers: [],
      replacedBy: [],
      needed: false,
    };
    this.#values.set(value, facts);
    return facts;
  }
}

/** Replaces the operations' start and end times with their ranks in the order of all events. */
function ranked(operations: readonly Operation[]): OperationInterval[] {
  const moments: HistoryMoment[] = [];
  for (const { invoked, replied } of operations) {
    moments.push(invoked);
    if (replied !== undefined) moments.push(replied);
  }
  moments.sort(compareHistoryMoments);
  for (const [at, moment] of moments.entries()) {
    const before = moments[at - 1];
    assert(
      before === undefined || compareHistoryMoments(before, moment) < 0,
      'linearizability: every moment is different',
    );
  }
  const ranks = new Map(moments.map((moment, rank) => [moment, rank]));
  const rankOf = (moment: HistoryMoment): number => ranks.get(moment) ?? TIME_BEFORE_ALL_OPERATIONS;
  return operations.map((operation) => {
    const { invoked, replied, reply } = operation;
    const known = replied !== undefined && reply.outcome !== 'unknown';
    return { operation, start: rankOf(invoked), end: known ? rankOf(replied) : Number.POSITIVE_INFINITY };
  });
}
