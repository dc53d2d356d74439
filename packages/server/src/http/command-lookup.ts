/** Finds the table entry of a command before it is sent. */
import { argsFromValues, isKeywordArg } from '@torc/commands/args';
import type { Command } from '@torc/commands/command';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { CommandArguments } from './in-memory-client-socket.ts';

/** Matches names exactly as `dispatch` does. Returns `undefined` for an unknown command or subcommand. */
export function lookUpCommand(table: CommandTable, [name = '', word]: CommandArguments): Command | undefined {
  const bytes = Buffer.from(name);
  const base = table.find(bytes, 0, bytes.length);
  if (base?.subcommands === undefined || word === undefined) return base;
  const args = argsFromValues([Buffer.from(word)]);
  return base.subcommands.find((one) => isKeywordArg(args, 0, one.name.slice(base.name.length + 1)));
}
