/** Describes changes of ring-wide settings that have not reached every member. */
import { listText } from '@torc/base/quantity-text';
import type { PendingSettings } from '@torc/control/status/pending-settings';
import { type ClusterView, statusesOf } from './cluster-view.ts';

const TITLES: Readonly<Record<string, string>> = {
  levels: 'default levels',
  eviction: 'eviction settings',
  users: 'users',
  functions: 'function libraries',
  indexes: 'search indexes',
} satisfies Record<PendingSettings['settings'], string>;

/**
 * Returns one problem for each member whose confirmation another member lacks. A member that has joined during the
 * absence lacks every confirmation, so that of a third member with the same settings suffices.
 */
export function pendingSettingsProblems(view: ClusterView): string[] {
  const byReporter = new Map<string, readonly PendingSettings[]>();
  for (const [name, { ring }] of statusesOf(view)) if (ring) byReporter.set(name, ring.pendingSettings);
  const reports = [...byReporter].flatMap(([reporter, pending]) =>
    pending.flatMap(({ settings, members }) => {
      const witnesses = [...byReporter]
        .filter(([name]) => !members.includes(name))
        .map(([, other]) => other.find((one) => one.settings === settings)?.members ?? []);
      return members
        .filter((member) => witnesses.every((unconfirmed) => unconfirmed.includes(member)))
        .map((member) => ({ member, reporter, title: TITLES[settings] ?? settings }));
    }),
  );
  return [...Map.groupBy(reports, ({ member }) => member)].map(([member, own]) => {
    const listOf = (field: 'reporter' | 'title'): string => listText([...new Set(own.map((one) => one[field]))]);
    return `settings are pending on ${member}, which has not confirmed the ${listOf('title')} of ${listOf('reporter')}, and may apply older ones to its clients: reconnect ${member}, or keep it stopped until it can reach the ring`;
  });
}
