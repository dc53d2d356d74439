/** CLIENT REPLY ON|OFF|SKIP. */
import { type Command, SYNTAX_ERROR } from '../../../command.ts';

export const clientReply: Command = {
  name: 'client|reply',
  writes: false,
  arity: 3,
  flags: ['noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '3.2.0',
  summary: 'Says whether commands are answered: all, none, or not the next.',
  complexity: 'O(1)',
  syntax: '<ON | OFF | SKIP>',
  run(session): void {
    if (session.isWord(2, 'on')) {
      session.replies = 'on';
      session.reply.ok();
    } else if (session.isWord(2, 'off')) {
      session.replies = 'off';
    } else if (session.isWord(2, 'skip')) {
      if (session.replies !== 'off') session.replies = 'skip';
    } else session.reply.error(SYNTAX_ERROR);
  },
};
