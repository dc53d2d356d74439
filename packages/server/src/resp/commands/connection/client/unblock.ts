/** CLIENT UNBLOCK id [TIMEOUT | ERROR]: no command of Torc blocks a client. */
import { type Command, NOT_AN_INTEGER } from '../../../command.ts';
import { badSubcommand } from '../../../refusals.ts';

export const clientUnblock: Command = {
  name: 'client|unblock',
  writes: false,
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '5.0.0',
  summary: 'Wakes a connection that waits in a blocking command: there are none.',
  complexity: 'O(log N)',
  syntax: 'client-id:integer [TIMEOUT | ERROR]',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 4) return reply.error(badSubcommand(session, 'CLIENT'));
    if (args.count === 4 && !session.isWord(3, 'timeout') && !session.isWord(3, 'error')) {
      return reply.error('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
    }
    if (session.int64(2) === undefined) return reply.error(NOT_AN_INTEGER);
    reply.integer(0);
  },
};
