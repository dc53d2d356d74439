/** The rates of commands across slots, and the locks that they hold. */
import type { CrossSlotActivity } from '../model.ts';
import { card, htmlElement, type View } from './elements.ts';
import { rateText } from './formatting.ts';

export function crossSlotCard(activity: CrossSlotActivity): View {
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
  const items = figures.map(([label, value]) =>
    htmlElement('div', '', htmlElement('dt', 'muted', label), htmlElement('dd', '', rateText(value))),
  );
  return card(
    'cross-slot',
    'Commands across slots',
    'All nodes',
    htmlElement('dl', '', items),
    htmlElement('p', 'footnote muted', oldestIntent ?? 'No intent is waiting for its outcome.'),
  );
}
