/** Finds flags that give clients other guarantees or limits, depending on the member that serves them. */
import { listText } from '@torc/base/quantity-text';
import { type ClusterView, statusesOf } from './cluster-view.ts';

/** These are warnings, because a rolling restart that changes a flag waits for `torc status` after each member. */
export function differingFlagWarnings(view: ClusterView): string[] {
  const given = statusesOf(view).flatMap(([node, { flags = {} }]) =>
    Object.entries(flags).map(([flag, value]) => ({ node, flag, value })),
  );
  return [...Map.groupBy(given, ({ flag }) => flag)].flatMap(([flag, all]) => {
    const groups = Map.groupBy(
      all.toSorted((a, b) => (a.node < b.node ? -1 : 1)),
      ({ value }) => value,
    );
    if (groups.size < 2) return [];
    const values = [...groups].map(([value, alike]) => `${value} on ${listText(alike.map(({ node }) => node))}`);
    return [
      `--${flag} differs between members (${values.join('; ')}), so results depend on the member that serves a command: restart them with the same value`,
    ];
  });
}
