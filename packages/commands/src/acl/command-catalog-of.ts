/** Builds the catalog against which ACL rules are evaluated. */
import { isUnsupportedRedisCommand } from '../errors.ts';
import type { CommandTable } from '../table/command-table.ts';
import { categoriesOf } from '../table/description.ts';
import type { CommandCatalog } from './command-catalog.ts';

export function commandCatalogOf({ rows }: CommandTable): CommandCatalog {
  const entries = rows
    .flatMap((row) => [row, ...(row.subcommands ?? [])])
    .map((row) => ({ name: row.name, categories: categoriesOf(row), isContainer: row.subcommands !== undefined }));
  return { commands: new Map(entries.map((entry) => [entry.name, entry])), lacks: isUnsupportedRedisCommand };
}
