/** Notes for `torc status` and `torc ring` on replicas that are being moved or are temporarily held by other nodes. */
import type { ReportedRingStatus } from '@torc/server/health/cluster-view';
import { countWithNounText } from '../table.ts';
import { labelledLines } from '../terminal.ts';

/**
 * Returns one line for each member whose replicas are temporarily held by other nodes, and one for the moves in
 * progress.
 */
export function replicaMovesText({ members, moves }: Pick<ReportedRingStatus, 'members' | 'moves'>): string {
  const displaced = Object.entries(moves.displaced).map(([name, count]) => {
    const isUp = members.some((member) => member.node === name && member.isUp);
    const until = isUp
      ? 'the replicas move back once that node has been up for a while and has free space'
      : 'they move back when that node returns';
    return `other nodes temporarily hold ${countWithNounText(count, 'replica')} of ${name}: ${until}`;
  });
  const underWay = moves.underWay > 0 ? [`${countWithNounText(moves.underWay, 'replica')} being moved`] : [];
  return labelledLines('note', [...displaced, ...underWay]);
}
