/** Parses and formats lists of database numbers, such as `1-15` or `1,4-6`. */
import { parseDatabaseNumbers } from '@torc/commands/admin/ring/database-list';
import { PeerListError } from './peer-list.ts';

export {
  initialShardingLayouts,
  type NewRingChoices,
  type OperatorPinnedShardingLayouts,
  pinnedShardingLayoutConflict,
} from '@torc/ring/membership/initial-sharding-layouts';

/** Like `parseDatabaseNumbers`, but throws a `PeerListError` for an invalid list. */
export function parseDatabaseList(text: string): number[] {
  const databases = parseDatabaseNumbers(text);
  if (typeof databases === 'string') throw new PeerListError(databases);
  return databases;
}

/** Formats ascending numbers, with consecutive ones joined into ranges. */
export function databaseListText(databases: readonly number[]): string {
  const starts = databases.filter((db) => !databases.includes(db - 1));
  const ends = databases.filter((db) => !databases.includes(db + 1));
  return starts.map((from, at) => (from === ends[at] ? `${from}` : `${from}-${ends[at]}`)).join(',') || 'none';
}
