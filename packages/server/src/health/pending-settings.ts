/** Describes changes of ring-wide settings that have not reached every member. */
import { groupBy } from '@torc/base/group-by';
import { listText } from '@torc/base/quantity-text';
import type { PendingSettings } from '@torc/control/status/pending-settings';
import { AskError } from '../net/ask-server.ts';
import type { ClusterView } from './cluster-view.ts';

const TITLES: Readonly<Record<string, string>> = {
  levels: 'default levels',
  eviction: 'eviction settings',
  users: 'users',
  functions: 'function libraries',
} satisfies Record<PendingSettings['settings'], string>;

/** Returns one problem for each member whose confirmation another member lacks. Older releases report none. */
export function pendingSettingsProblems({ answers }: ClusterView): string[] {
  const reports = [...answers].flatMap(([reporter, answer]) =>
    (answer instanceof AskError ? [] : (answer.ring?.pendingSettings ?? [])).flatMap(({ settings, members }) =>
      members.map((member) => ({ member, reporter, title: TITLES[settings] ?? settings })),
    ),
  );
  return [...groupBy(reports, ({ member }) => member)].map(([member, own]) => {
    const listOf = (field: 'reporter' | 'title'): string => listText([...new Set(own.map((one) => one[field]))]);
    return `settings are pending on ${member}, which has not confirmed the ${listOf('title')} of ${listOf('reporter')}, and may apply older ones to its clients: reconnect ${member}, or keep it stopped until it can reach the ring`;
  });
}
