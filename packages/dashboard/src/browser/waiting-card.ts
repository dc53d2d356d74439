/** The commands that wait at the moment. The card is always shown, so that the others do not move with the load. */
import type { ClusterOverview } from '../model.ts';
import { card, figureList, type View } from './elements.ts';
import { rateText } from './formatting.ts';

export function waitingCard({ partitions, waiting }: ClusterOverview): View {
  const total = Object.values(waiting).reduce((sum, count) => sum + count, 0);
  const figures = Object.entries({ total, ...waiting }).map(([reason, count]) => [reason, rateText(count)] as const);
  return card(
    'waiting',
    'Waiting commands',
    partitions === 0 ? 'By reason' : 'All nodes, by reason',
    figureList(figures),
  );
}
