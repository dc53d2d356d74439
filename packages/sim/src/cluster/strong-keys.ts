/** Checkers for keys that are used at strong levels only: registers are linearizable, and counters are exact. */
import type { Operation, Reply, Request } from '../checkers/history.ts';
import { checkRegister, type RegisterVerdict } from '../checkers/linearizability.ts';
import { describeCall, happensBefore, type CompletedCall } from './call-log.ts';
import { WRITE_CONDITION_FAILED_CODE } from './requests.ts';

export type RegisterVerdictCounts = Record<RegisterVerdict['verdict'], number>;

/**
 * Checks that the calls on one key are linearizable. The expiry of a value is modelled as a delete at an unknown time
 * after the write. This model tolerates clock skew, but still forbids a value to reappear once a read has seen it
 * expired.
 */
export function checkKeyCallsAreLinearizable(calls: readonly CompletedCall[]): RegisterVerdict {
  const inOrder = calls.toSorted((a, b) => a.invoked.sequence - b.invoked.sequence);
  const operations = inOrder.flatMap((call): Omit<Operation, 'id'>[] => {
    const { client, key, invoked, replied } = call;
    const operation = { client, key, invoked, replied, request: requestOf(call), reply: replyOf(call) };
    if (call.expiresAtMs === undefined) return [operation];
    const expiry = { client: 'expiry', key, invoked: { ...invoked, sequence: invoked.sequence + 0.5 } };
    return [operation, { ...expiry, replied: undefined, request: { kind: 'delete' }, reply: { outcome: 'unknown' } }];
  });
  return checkRegister(operations.map((operation, id) => ({ ...operation, id })));
}

/** Checks that no increment is lost or applied twice, and that the counter never decreases. */
export function checkCounterIncrementHistory(calls: readonly CompletedCall[]): readonly string[] {
  const applied = calls.filter(({ answer }) => answer.outcome === 'applied');
  const increments = calls.filter(({ kind, answer }) => kind === 'increment' && answer.outcome !== 'rejected');
  const countOf = ({ answer }: CompletedCall): number => Number(answer.values[0] ?? 0);
  return applied.flatMap((call) => {
    const step = call.kind === 'increment' ? 1 : 0;
    const max = increments.filter((other) => !happensBefore(call, other)).length;
    if (countOf(call) > max) return [`${describeCall(call)} counts more than the ${max} increments so far`];
    const missed = applied.find((other) =>
      happensBefore(other, call)
        ? countOf(call) < countOf(other) + step
        : other !== call && step === 1 && other.kind === 'increment' && countOf(other) === countOf(call),
    );
    return missed === undefined ? [] : [`${describeCall(call)} does not count ${describeCall(missed)}`];
  });
}

function requestOf({ kind, value, expected }: CompletedCall): Request {
  if (kind === 'read') return { kind };
  if (kind === 'swap') return { kind: 'read-modify-write', value };
  if (value === undefined) return { kind: 'delete' };
  return kind === 'compare-and-set' ? { kind, expected, value } : { kind: 'write', value };
}

function replyOf({ answer: { outcome, values, code } }: CompletedCall): Reply {
  if (outcome === 'applied') return { outcome, returned: values[0] };
  return outcome === 'rejected'
    ? { outcome, conditionFailed: code === WRITE_CONDITION_FAILED_CODE }
    : { outcome: 'unknown' };
}
