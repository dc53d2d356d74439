/** Describes a decision of the autoscaler and its outcome in one line. */
import type { ScalingDecisionRecord } from '@torc/control/autoscale/autoscaler';

export function scalingDecisionText({ action, db, node, outcome, problem, text }: ScalingDecisionRecord): string {
  const object = db === undefined ? node : `database ${db}`;
  const deed = object === undefined ? action : `${action} ${object}`;
  if (outcome === 'refused') return `cannot ${deed}: ${problem}`;
  return outcome === 'advised' ? `would ${action} ${object ?? 'a node'}: ${text}` : `${deed}: ${text}`;
}
