/** QUIT: answers and closes. */
import type { Command } from '../../command.ts';

export const quit: Command = {
  name: 'quit',
  writes: false,
  arity: -1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '1.0.0',
  summary: 'Closes the connection when everything before it has been answered.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.reply.ok();
    session.closing = true;
  },
};
