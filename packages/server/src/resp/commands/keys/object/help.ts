/** OBJECT HELP. */
import { object } from '../object.ts';
import { answerHelp } from '../../../table/command-help.ts';
import type { Command } from '../../../command.ts';

export const objectHelp: Command = {
  name: 'object|help',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'generic',
  categories: ['keyspace'],
  since: '6.2.0',
  summary: 'Lists the subcommands.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    answerHelp(session, object);
  },
};
