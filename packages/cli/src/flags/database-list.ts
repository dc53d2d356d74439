/** Validates a command-line argument that lists databases, such as `1-15`. */
import { databaseListText, parseDatabaseList } from '@torc/server/settings/database-list';
import { rethrowAsArgumentError } from './flag-values.ts';

/** Returns the list in its canonical form. */
export function parseDatabasesArgument(text: string): string {
  return rethrowAsArgumentError(() => databaseListText(parseDatabaseList(text)), '.');
}
