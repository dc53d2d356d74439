/** MEMORY HELP. */
import { memory } from '../memory.ts';
import { answerHelp } from '../../../table/command-help.ts';
import type { Command } from '../../../command.ts';

export const memoryHelp: Command = {
  name: 'memory|help',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  since: '4.0.0',
  summary: 'Lists the subcommands.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    answerHelp(session, memory);
  },
};
