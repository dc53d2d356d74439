/** FUNCTION HELP. */
import { functionCommand } from '../function.ts';
import { answerHelp } from '../../../table/command-help.ts';
import type { Command } from '../../../command.ts';

export const functionHelp: Command = {
  name: 'function|help',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'scripting',
  categories: ['scripting'],
  since: '7.0.0',
  summary: 'Lists the subcommands.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    answerHelp(session, functionCommand);
  },
};
