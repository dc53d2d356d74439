/** The history of the topology and the state of its voters, for people. */
import type { TopologyHistory, VotersReport } from '@torc/server/status';
import { renderTable } from '../table.ts';

export function historyText({ epoch, voters, isAgreed, changes }: TopologyHistory): string {
  if (!isAgreed) {
    return `Epoch ${epoch}. ${voters[0]} changes the topology alone, and keeps no history. The voters take over when every member runs this release.\n`;
  }
  const rows = changes.map((past) => ({
    EPOCH: past.epoch,
    'TIME (UTC)': new Date(past.timeMs).toISOString().slice(0, 19).replace('T', ' '),
    BY: past.by,
    CHANGE: past.change,
  }));
  return `Epoch ${epoch}. Voters: ${voters.join(', ')}.\n${rows.length === 0 ? '' : renderTable(rows)}`;
}

export function votersText(report: VotersReport): string {
  const lists = [
    ['Voters', report.voters],
    ['No answer', report.silent],
    ['Lost their disks', report.doubtful],
  ] as const;
  const lines = lists.flatMap(([title, names]) => (names.length === 0 ? [] : [`${title}: ${names.join(', ')}`]));
  return `${[...lines, verdictOf(report)].join('\n')}\n`;
}

function verdictOf({ verdict, silent, newVoters }: VotersReport): string {
  switch (verdict) {
    case 'needless':
      return 'Nothing to recover: enough voters answer to change the topology.';
    case 'impossible':
      return 'No member that answers trusts its disk. Start every member, with an empty directory if its disk is gone.';
    case 'possible':
      return `The topology cannot change. If you can, start ${silent.join(', ')} instead, with an empty directory if a disk is gone.\nA recovery gives the votes to ${newVoters.join(', ')}. Changes of the topology that only the silent members know are lost.`;
  }
}
