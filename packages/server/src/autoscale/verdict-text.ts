/** Describes a decision of the autoscaler and its outcome in one line. */
import type { DecisionRecord } from '@torc/node/autoscale/autoscaler';

export function verdictText({ action, node, outcome, problem, text }: DecisionRecord): string {
  const deed = node === undefined ? action : `${action} ${node}`;
  if (outcome === 'refused') return `cannot ${deed}: ${problem}`;
  return outcome === 'advised' ? `would ${action} a node: ${text}` : `${deed}: ${text}`;
}
