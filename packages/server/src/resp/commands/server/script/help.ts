/** SCRIPT HELP. */
import { script } from '../script.ts';
import { answerHelp } from '../../../table/command-help.ts';
import type { Command } from '../../../command.ts';

export const scriptHelp: Command = {
  name: 'script|help',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'scripting',
  categories: ['scripting'],
  since: '5.0.0',
  summary: 'Lists the subcommands.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    answerHelp(session, script);
  },
};
