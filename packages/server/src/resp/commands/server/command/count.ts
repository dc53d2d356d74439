/** COMMAND COUNT. */
import { COMMANDS } from '../../table.ts';
import type { Command } from '../../../command.ts';

export const commandCount: Command = {
  name: 'command|count',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  since: '2.8.13',
  summary: 'Answers how many commands there are.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.reply.integer(COMMANDS.rows.length);
  },
};
