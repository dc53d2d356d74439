/** Merges the members' reports on contended keys, and describes them with their remedies. */
import type { ContendedKey } from '@torc/ring/transactions/lock-contention';
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';

/** Maximum number of prefixes that are shown for one database. */
const MAX_PREFIXES = 3;

/** Whether the user may see the key prefixes of a database. */
export type PrefixFilter = (db: number) => boolean;

/** Returns one line for each database. */
export function contentionWarnings(statuses: Iterable<NodeStatus | AskError>, isVisible: PrefixFilter): string[] {
  const keys = [...statuses].flatMap((one) => (one instanceof AskError ? [] : (one.ring?.contendedKeys ?? [])));
  return [...Map.groupBy(keys, ({ db }) => db)].map(
    ([db, same]) =>
      `commands across slots contend for a key of database ${db}${isVisible(db) ? prefixesText(same) : ''}, and run one at a time: give their keys one hash tag, move their program to an unsharded database, or run torc db unshard ${db}`,
  );
}

function prefixesText(keys: readonly ContendedKey[]): string {
  const prefixes = [...new Set(keys.flatMap(({ prefix }) => prefix ?? []))].sort().slice(0, MAX_PREFIXES);
  return prefixes.length === 0 ? '' : ` (${prefixes.join(', ')})`;
}
