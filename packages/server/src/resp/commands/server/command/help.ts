/** COMMAND HELP. */
import { command as commandRow } from '../command.ts';
import { answerHelp } from '../../../table/command-help.ts';
import type { Command } from '../../../command.ts';

export const commandHelp: Command = {
  name: 'command|help',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  since: '5.0.0',
  summary: 'Lists the subcommands.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    answerHelp(session, commandRow);
  },
};
