/**
 * The history as clients observed it: one operation per request, with the times of its invocation and its reply.
 * Checkers use only this history, never the store's internal state.
 *
 * 1. All moments of a history are distinct: those within one millisecond are ordered by their sequence numbers.
 * 2. An operation without a reply has the outcome `unknown`. So does one whose reply says `unknown`, whenever that
 *    reply arrived.
 * 3. No two operations on a key write the same value, so a value identifies its write.
 */
import { assert } from '@torc/base/assert';

/** The value of a register, or `undefined` if it is absent. */
export type RegisterValue = string | undefined;

/** A point in the history. `atMs` is simulated time, and `sequence` orders the events within one millisecond. */
export interface HistoryMoment {
  readonly atMs: number;
  readonly sequence: number;
}

/**
 * A client's request. `read-modify-write` writes `value` unconditionally (`undefined` deletes) and returns the old
 * value. An operation that computes its value from the old one is recorded as a `compare-and-set` of the two if it was
 * applied. If its outcome is unknown it cannot be recorded, because the written value is unknown too.
 */
export type Request =
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: string }
  | { readonly kind: 'delete' }
  | { readonly kind: 'compare-and-set'; readonly expected: RegisterValue; readonly value: string }
  | { readonly kind: 'read-modify-write'; readonly value: RegisterValue };

/**
 * The outcome of a request.
 *
 * - `applied`: it took effect between invocation and reply. `returned` is the value that a read returned or a
 *   read-modify-write replaced.
 * - `rejected`: it wrote nothing and never will. With `conditionFailed`, the value differed from the expected one at
 *   some moment between invocation and reply; otherwise the reply implies nothing about the value.
 * - `unknown`: it may take effect at any time after its invocation, even after the reply, or never.
 */
export type Reply =
  | { readonly outcome: 'applied'; readonly returned?: RegisterValue }
  | { readonly outcome: 'rejected'; readonly conditionFailed?: boolean }
  | { readonly outcome: 'unknown' };

export interface Operation {
  /** Index in the history, from 0. */
  readonly id: number;
  readonly client: string;
  readonly key: string;
  readonly request: Request;
  readonly invoked: HistoryMoment;
  /** The time of the reply, or `undefined` if none has arrived. */
  readonly replied: HistoryMoment | undefined;
  readonly reply: Reply;
}

const UNKNOWN: Reply = { outcome: 'unknown' };

/** Records the operations of a run as they happen. */
export class History {
  readonly #operations: Operation[] = [];
  #sequence = 0;
  #latestMs = Number.NEGATIVE_INFINITY;

  /** Returns the id to pass to `reply`. `atMs` must never decrease between calls. */
  invoke(client: string, key: string, request: Request, atMs: number): number {
    const id = this.#operations.length;
    const invoked = this.#moment(atMs);
    this.#operations.push({ id, client, key, request, invoked, replied: undefined, reply: UNKNOWN });
    return id;
  }

  reply(id: number, reply: Reply, atMs: number): void {
    const operation = this.#operations[id];
    assert(operation !== undefined, 'history: a reply to an operation that was invoked');
    assert(operation.replied === undefined, 'history: one reply to an operation');
    this.#operations[id] = { ...operation, replied: this.#moment(atMs), reply };
  }

  /** All operations in the order of their invocations. */
  operations(): readonly Operation[] {
    return this.#operations.slice();
  }

  byKey(): Map<string, Operation[]> {
    return Map.groupBy(this.#operations, (operation) => operation.key);
  }

  #moment(atMs: number): HistoryMoment {
    assert(atMs >= this.#latestMs, 'history: time does not go back');
    this.#latestMs = atMs;
    this.#sequence += 1;
    return { atMs, sequence: this.#sequence };
  }
}

export function compareHistoryMoments(a: HistoryMoment, b: HistoryMoment): number {
  return a.atMs - b.atMs || a.sequence - b.sequence;
}

/** Returns the value that a request writes if it takes effect, or `undefined` for a delete or a read. */
export function writtenValue(request: Request): RegisterValue {
  return request.kind === 'read' || request.kind === 'delete' ? undefined : request.value;
}

/** Formats an operation as one human-readable line. */
export function describeOperation({ id, client, request, invoked, replied, reply }: Operation): string {
  const until = replied === undefined ? 'no reply' : `${replied.atMs} ms`;
  return `#${id} ${client} ${describeRequest(request)} -> ${describeReply(request, reply)} [${invoked.atMs} ms, ${until}]`;
}

export function describeValue(value: RegisterValue): string {
  return value ?? '(absent)';
}

function describeRequest(request: Request): string {
  switch (request.kind) {
    case 'read':
    case 'delete':
      return request.kind;
    case 'write':
      return `write ${request.value}`;
    case 'compare-and-set':
      return `compare-and-set ${describeValue(request.expected)} to ${request.value}`;
    case 'read-modify-write':
      return `read-modify-write to ${describeValue(request.value)}`;
  }
}

function describeReply(request: Request, reply: Reply): string {
  if (reply.outcome === 'rejected') return reply.conditionFailed === true ? 'condition failed' : 'rejected';
  if (reply.outcome === 'unknown') return 'unknown';
  const returns = request.kind === 'read' || request.kind === 'read-modify-write';
  return returns ? `applied, returned ${describeValue(reply.returned)}` : 'applied';
}
