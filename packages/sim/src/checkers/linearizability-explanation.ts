/** Builds a human-readable explanation of why a register's history is not linearizable. */
import { assert } from '@torc/base/assert';
import {
  compareHistoryMoments,
  describeOperation,
  describeValue,
  writtenValue,
  type Operation,
  type RegisterValue,
} from './history.ts';
import type { ViolationExplanation } from './linearizability.ts';

/** Maximum number of alternative return values to try. Each costs one search. */
const MAX_TRIED = 40;

/**
 * Explains a linearizability violation. `prefix` must be a history that is not linearizable, but would be without its
 * last reply. `why` describes a direct contradiction in that history, if one was found.
 */
export function explainViolation(
  prefix: readonly Operation[],
  why: string | undefined,
  isLegal: (operations: readonly Operation[]) => boolean,
  initial: RegisterValue,
): ViolationExplanation {
  const last = prefix.filter(hasReply).reduce((a, b) => (compareHistoryMoments(b.replied, a.replied) > 0 ? b : a));
  const overlapping = prefix.filter((operation) => operation !== last && overlaps(operation, last));
  const possible = possibleAnswers(prefix, last, isLegal, initial);
  const lines = [
    `no order of the first ${prefix.length} operations explains the reply to ${describeOperation(last)}`,
    ...(why === undefined ? [] : [why]),
    ...(possible.length === 0 ? [] : [`it could have returned ${possible.map(describeValue).join(', ')}`]),
    ...(overlapping.length === 0 ? [] : ['concurrent operations:']),
    ...overlapping.map((operation) => `  ${describeOperation(operation)}`),
  ];
  return { prefix, last, overlapping, possible, text: lines.join('\n') };
}

type Replied = Operation & { readonly replied: NonNullable<Operation['replied']> };

function hasReply(operation: Operation): operation is Replied {
  return operation.replied !== undefined;
}

/** An operation with an unknown outcome never ends, so it always overlaps. */
function overlaps({ replied, reply }: Operation, last: Operation): boolean {
  if (reply.outcome === 'unknown') return true;
  assert(replied !== undefined, 'linearizability: an outcome comes with a reply');
  return compareHistoryMoments(replied, last.invoked) > 0;
}

function possibleAnswers(
  prefix: readonly Operation[],
  last: Operation,
  isLegal: (operations: readonly Operation[]) => boolean,
  initial: RegisterValue,
): RegisterValue[] {
  const { kind } = last.request;
  if (last.reply.outcome !== 'applied' || (kind !== 'read' && kind !== 'read-modify-write')) return [];
  const written = prefix.filter((operation) => operation !== last).map(({ request }) => writtenValue(request));
  const tried = [...new Set([undefined, initial, ...written.reverse()])].slice(0, MAX_TRIED);
  return tried.filter((returned) => {
    const changed: Operation = { ...last, reply: { outcome: 'applied', returned } };
    return isLegal(prefix.map((operation) => (operation === last ? changed : operation)));
  });
}
