/** RESET: the connection is as it was when it was new. */
import type { Command } from '../../command.ts';

export const reset: Command = {
  name: 'reset',
  writes: false,
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '6.2.0',
  summary: 'Forgets the state of the connection: transaction, bucket, protocol, name.',
  complexity: 'O(1)',
  syntax: '',
  comesAfterAll: true,
  run(session): void {
    session.transaction = undefined;
    session.db = 0;
    session.name = '';
    session.noEvict = false;
    session.noTouch = false;
    session.readsCopies = false;
    session.replies = 'on';
    session.reply.protocol = 2;
    session.reply.status('RESET');
  },
};
