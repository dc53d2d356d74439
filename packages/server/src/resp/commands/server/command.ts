/** COMMAND: what its subcommands, in the folder of that name, do. */
import { commandCount } from './command/count.ts';
import { commandDocs } from './command/docs.ts';
import { commandGetkeys } from './command/getkeys.ts';
import { commandGetkeysandflags } from './command/getkeysandflags.ts';
import { commandHelp } from './command/help.ts';
import { commandInfo } from './command/info.ts';
import { commandList } from './command/list.ts';
import { describeCommand } from '../../table/command-description.ts';
import type { Command } from '../../command.ts';
import { COMMANDS } from '../table.ts';

export const command: Command = {
  name: 'command',
  writes: false,
  arity: -1,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  tips: ['nondeterministic_output_order'],
  since: '2.8.13',
  summary: 'Describes the commands.',
  complexity: 'O(N)',
  syntax: '',
  subcommands: [
    commandCount,
    commandDocs,
    commandGetkeys,
    commandGetkeysandflags,
    commandHelp,
    commandInfo,
    commandList,
  ],
  run(session): void {
    session.reply.array(COMMANDS.rows.length);
    for (const row of COMMANDS.rows) describeCommand(session.reply, row);
  },
};
