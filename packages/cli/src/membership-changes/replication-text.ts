/** Formats the replication factor and the failures that a ring survives, now and after a planned change. */
import { domainOutages, majorityRiskWarnings } from '@torc/server/health/failure-domains';
import type { ChangePlanWithDuration, ReplicationStatus } from '@torc/server/status';
import { countWithNounText } from '../table.ts';
import { labelledLines } from '../terminal.ts';
import { changeStateText } from './change-text.ts';

export function replicationStatusText(status: ReplicationStatus): string {
  const { factor, minReplicas, maxReplicas, warnings, change, failureDomains } = status;
  const count = `${minReplicas < maxReplicas ? `${minReplicas} to ` : ''}${countWithNounText(maxReplicas, 'replica')}`;
  // The node that answered may itself be cut off, so its view does not justify advice to fence.
  const outages = domainOutages(failureDomains, () => true).map(
    ({ name, members }) => `${name} is unreachable from this node (${members.join(', ')}): see torc status`,
  );
  const risks = majorityRiskWarnings(failureDomains);
  const lines = [`Replication factor: ${factor}. Each key has ${count}.`, ...toleranceLines(status)];
  const notes = labelledLines('note', change === null ? warnings : [changeStateText(change)]);
  return `${lines.join('\n')}\n${notes}${labelledLines('warning', [...outages, ...risks])}`;
}

export function replicationPlanLines({ replication, isFullyReplicated }: ChangePlanWithDuration): string[] {
  if (replication === undefined) return [];
  const { before, after } = replication;
  return [
    `Replication factor: ${before.factor} -> ${after.factor}.`,
    `Now, a majority survives ${failuresText(before.survives)}.`,
    `Afterwards, a majority survives ${failuresText(after.survives)}.`,
    ...(isFullyReplicated
      ? []
      : ['Both assume that all members are up and all replicas complete, which is not so now.']),
  ];
}

function toleranceLines({ survives, failureDomains: now }: ReplicationStatus): string[] {
  if (now.unavailableReplicas === 0) return [`A majority survives ${failuresText(survives)}.`];
  const cause = now.down.length === 0 ? 'being rebuilt' : `down: ${now.down.join(', ')}`;
  return [
    `Unavailable: ${countWithNounText(now.unavailableReplicas, 'replica')} (${cause}).`,
    now.partitionsWithoutMajority > 0
      ? `There is no majority in ${countWithNounText(now.partitionsWithoutMajority, 'partition')}.`
      : `The remaining majority survives ${failuresText(now.survives)}.`,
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
