/** Validates a command-line argument that lists databases, such as `1-15`. */
import { databaseListText, parseDatabaseList } from '@torc/server/settings/database-list';
import { PeerListError } from '@torc/server/settings/peer-list';
import { InvalidArgumentError } from 'commander';

/** Returns the list in its canonical form. */
export function parseDatabasesArgument(text: string): string {
  try {
    return databaseListText(parseDatabaseList(text));
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    throw new InvalidArgumentError(`${error.message}.`);
  }
}
