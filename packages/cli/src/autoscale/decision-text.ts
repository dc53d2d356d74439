/** Formats the autoscaler's decisions and policy. */
import {
  type ScalingDecisionRecord,
  type ScalingRule,
  type Policy,
  LOAD_SIGNALS,
  formatLoadSignal,
} from '@torc/server/autoscale/autoscale-settings';
import { scalingDecisionText } from '@torc/server/autoscale/decision-text';
import { utcTimeText } from '../membership-changes/change-text.ts';
import { numericCell, renderTable } from '../table.ts';

export function scalingDecisionLine(record: ScalingDecisionRecord): string {
  const { inputs, timeMs } = record;
  const signals = LOAD_SIGNALS.map((signal) => formatLoadSignal(signal, inputs[signal])).join(', ');
  return `${utcTimeText(timeMs)}  ${inputs.nodes} nodes, ${signals}  ${scalingDecisionText(record)}\n`;
}

export function scalingDecisionsTable(records: readonly ScalingDecisionRecord[]): string {
  const percent = (share: number): ReturnType<typeof numericCell> => numericCell(`${Math.round(100 * share)} %`);
  const rows = records.map((record) => ({
    'TIME (UTC)': utcTimeText(record.timeMs),
    NODES: record.inputs.nodes,
    DISK: percent(record.inputs.disk),
    'EVENT LOOP': percent(record.inputs.eventLoop),
    'P99 MS': numericCell(record.inputs.p99Ms.toFixed(1)),
    'COMMANDS/S': record.inputs.commands,
    DECISION: scalingDecisionText(record),
  }));
  return renderTable(rows);
}

/** The policy of a member of release 0.6 has no `mayShard`. That release may shard database 0. */
export function scalingPolicyText(policy: Omit<Policy, 'mayShard'> & Partial<Policy>): string {
  const { grow, maxNodes, mayShard = [0], minNodes, shrink } = policy;
  const rule = ({ forMs, thresholds }: ScalingRule, side: string, word: string): string => {
    const signals = LOAD_SIGNALS.flatMap((signal) => {
      const value = thresholds[signal];
      return value === undefined ? [] : [formatLoadSignal(signal, value)];
    });
    const time = forMs % 60_000 === 0 ? `${forMs / 60_000} min` : `${forMs / 1000} s`;
    return signals.length === 0 ? 'never' : `${side} ${signals.join(word)} for ${time}`;
  };
  const databases = mayShard.length === 0 ? 'no database' : `database ${mayShard.join(', ')}`;
  return `${minNodes} to ${maxNodes} nodes. Grows ${rule(grow, 'above', ' or ')}. Shrinks ${rule(shrink, 'below', ' and ')}. May shard ${databases}.\n`;
}
