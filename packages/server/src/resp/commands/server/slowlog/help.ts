/** SLOWLOG HELP. */
import { slowlog } from '../slowlog.ts';
import { answerHelp } from '../../../table/command-help.ts';
import type { Command } from '../../../command.ts';

export const slowlogHelp: Command = {
  name: 'slowlog|help',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  since: '6.2.0',
  summary: 'Lists the subcommands.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    answerHelp(session, slowlog);
  },
};
