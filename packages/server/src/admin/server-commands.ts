/**
 * The server's command table. Some commands are defined in this folder, because they use parts of this package: the
 * snapshots of backups (TORC.BACKUP, TORC.EXPORT), the join protocol (TORC.CHANGE, TORC.JOIN) and the CLI's status
 * format (TORC.STATUS).
 */
import type { CommandCatalog } from '@torc/commands/acl/command-catalog';
import { commandCatalogOf } from '@torc/commands/acl/command-catalog-of';
import { ADMIN_COMMANDS } from '@torc/commands/admin/admin-commands';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { CommandTable } from '@torc/commands/table/command-table';
import { defineCommandGroup } from '@torc/commands/table/row';
import { torcBackupCommand } from './backup.ts';
import { torcBudgetsCommand } from './budgets.ts';
import { torcMembershipChangeCommand } from './change.ts';
import { torcExportCommand } from './export.ts';
import { torcJoinCommand } from './join.ts';
import { torcStatusCommand } from './status.ts';

export const COMMANDS: CommandTable = new CommandTable([
  ...DATA_COMMANDS,
  ...ADMIN_COMMANDS,
  ...defineCommandGroup('server', [
    torcBackupCommand,
    torcBudgetsCommand,
    torcMembershipChangeCommand,
    torcExportCommand,
    torcJoinCommand,
    torcStatusCommand,
  ]),
]);

const ON_SENTINEL_PORT =
  'auth client hello info ping psubscribe punsubscribe quit reset role sentinel subscribe unsubscribe'.split(' ');

/** The commands of `--sentinel-port`. A client that takes it for a data port fails at once, as with a real Sentinel. */
export const SENTINEL_PORT_COMMANDS: CommandTable = new CommandTable(
  COMMANDS.rows.filter(({ name }) => ON_SENTINEL_PORT.includes(name)),
);

/** The command catalog against which ACL rules are evaluated. */
export const ACL_COMMAND_CATALOG: CommandCatalog = commandCatalogOf(COMMANDS);

/** Whether Torc or Redis has a command with this name. Subcommands do not count. */
export function isKnownCommand(name: string): boolean {
  return (
    COMMANDS.findByName(name) !== undefined || (!name.includes('|') && ACL_COMMAND_CATALOG.lacks(name.toLowerCase()))
  );
}
