/** Formats the replication factor and the failures that a ring survives, now and after a planned change. */
import type { ChangePlanWithDuration, ReplicationStatus } from '@torc/server/status';
import { countWithNounText } from '../table.ts';
import { colourText } from '../terminal.ts';
import { changeStateText } from './change-text.ts';

export function replicationStatusText(status: ReplicationStatus): string {
  const { factor, minReplicas, maxReplicas, survives, warnings, change } = status;
  const count = `${minReplicas < maxReplicas ? `${minReplicas} to ` : ''}${countWithNounText(maxReplicas, 'replica')}`;
  const lines = [
    `Replication factor: ${factor}. Each key has ${count}.`,
    `A majority survives ${failuresText(survives)}.`,
    ...(change === null ? warnings : [changeStateText(change)]).map(
      (text) => `${colourText('yellow', 'note:')} ${text}`,
    ),
  ];
  return `${lines.join('\n')}\n`;
}

export function replicationPlanLines({ replication }: ChangePlanWithDuration): string[] {
  if (replication === undefined) return [];
  const { before, after } = replication;
  return [
    `Replication factor: ${before.factor} -> ${after.factor}.`,
    `Now, a majority survives ${failuresText(before.survives)}.`,
    `Afterwards, a majority survives ${failuresText(after.survives)}.`,
  ];
}

function failuresText({ hosts, anyRack, dcs }: ReplicationStatus['survives']): string {
  if (hosts === 0) return 'no loss of a replica';
  const losses = [
    `any ${countWithNounText(hosts, 'host')}`,
    ...(anyRack ? ['any 1 rack'] : []),
    ...(dcs.length > 0 ? [`data centre ${dcs.join(' or ')}`] : []),
  ];
  return `the loss of ${losses.join(', or of ')}`;
}
