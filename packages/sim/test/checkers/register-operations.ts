/** Builders for hand-written register histories: one call per operation, with its invocation and reply times in ms. */
import type { Operation, Reply, Request, RegisterValue } from '../../src/checkers/history.ts';

/** An operation that has no id, client and sequence numbers yet. */
export interface OperationSpec {
  readonly request: Request;
  readonly reply: Reply;
  readonly from: number;
  /** The time of the reply, or `undefined` if there was none. */
  readonly to: number | undefined;
}

const APPLIED: Reply = { outcome: 'applied' };
const UNKNOWN: Reply = { outcome: 'unknown' };

export const read = (returned: RegisterValue, from: number, to: number): OperationSpec => ({
  request: { kind: 'read' },
  reply: { outcome: 'applied', returned },
  from,
  to,
});

export const write = (value: string, from: number, to: number): OperationSpec => ({
  request: { kind: 'write', value },
  reply: APPLIED,
  from,
  to,
});

export const erase = (from: number, to: number): OperationSpec => ({
  request: { kind: 'delete' },
  reply: APPLIED,
  from,
  to,
});

export const swap = (expected: RegisterValue, value: string, from: number, to: number): OperationSpec => ({
  request: { kind: 'compare-and-set', expected, value },
  reply: APPLIED,
  from,
  to,
});

/** A read-modify-write that found `returned`. */
export const exchange = (returned: RegisterValue, value: RegisterValue, from: number, to: number): OperationSpec => ({
  request: { kind: 'read-modify-write', value },
  reply: { outcome: 'applied', returned },
  from,
  to,
});

/** The same operation with an unknown outcome. */
export const unknown = (draft: OperationSpec): OperationSpec => ({ ...draft, reply: UNKNOWN, to: undefined });

/** The same operation, but rejected. */
export const rejected = (draft: OperationSpec): OperationSpec => ({ ...draft, reply: { outcome: 'rejected' } });

export const conditionFailed = (draft: OperationSpec): OperationSpec => ({
  ...draft,
  reply: { outcome: 'rejected', conditionFailed: true },
});

/** Builds a history. Ties in time are broken by the order of the list. */
export function buildHistory(drafts: readonly OperationSpec[]): Operation[] {
  return drafts.map(({ request, reply, from, to }, id) => ({
    id,
    client: `c${id}`,
    key: 'k',
    request,
    reply,
    invoked: { atMs: from, sequence: id },
    replied: to === undefined ? undefined : { atMs: to, sequence: drafts.length + id },
  }));
}
