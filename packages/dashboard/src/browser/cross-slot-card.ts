/** The rates of commands across slots, and the locks that they hold. */
import type { CrossSlotActivity } from '../model.ts';
import { card, figureList, htmlElement, type View } from './elements.ts';
import { rateText } from './formatting.ts';

export function crossSlotCard(activity: CrossSlotActivity, contention: readonly string[]): View {
  const { perSecond, partitionsInDoubt, oldestIntent } = activity;
  const figures: readonly (readonly [label: string, value: number])[] = [
    ['Committed/s', perSecond.committed],
    ['Read-only/s', perSecond.readOnly],
    ['Failed/s', perSecond.failed],
    ['Conflicts/s', perSecond.conflicts],
    ['Running', activity.running],
    ['Waiting', activity.waiting],
    ['Locks', activity.locks],
    ['Intents', activity.intents],
    ['Commit records', activity.commitRecords],
    ['Keys in doubt', activity.keysInDoubt],
    ...(partitionsInDoubt > 0 ? [['Partitions in doubt', partitionsInDoubt] as const] : []),
  ];
  return card(
    'cross-slot',
    'Commands across slots',
    'All nodes',
    figureList(figures.map(([label, value]) => [label, rateText(value)])),
    ...contention.map((warning) => htmlElement('p', 'footnote', `Warning: ${warning}.`)),
    htmlElement('p', 'footnote muted', oldestIntent ?? 'No intent is waiting for its outcome.'),
  );
}
