/** CLIENT ID. */
import type { Command } from '../../../command.ts';

export const clientId: Command = {
  name: 'client|id',
  writes: false,
  arity: 2,
  flags: ['noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '5.0.0',
  summary: 'Answers the number of the connection: never given twice by one process.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.reply.integer(session.id);
  },
};
