/** CONFIG RESETSTAT. */
import type { Command } from '../../../command.ts';

export const configResetstat: Command = {
  name: 'config|resetstat',
  writes: false,
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  since: '2.0.0',
  summary: 'Forgets the statistics of commands and errors.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.info.stats.reset();
    session.reply.ok();
  },
};
