/** CLIENT UNPAUSE. */
import type { Command } from '../../../command.ts';

export const clientUnpause: Command = {
  name: 'client|unpause',
  writes: false,
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '6.2.0',
  summary: 'Ends what CLIENT PAUSE began.',
  complexity: 'O(N)',
  syntax: '',
  run(session): void {
    session.info.pauses.unpause();
    session.reply.ok();
  },
};
