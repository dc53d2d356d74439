/** CLIENT NO-EVICT ON|OFF. */
import { type Command, SYNTAX_ERROR } from '../../../command.ts';

export const clientNoEvict: Command = {
  name: 'client|no-evict',
  writes: false,
  arity: 3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '7.0.0',
  summary: 'Says whether the connection is the last to be cut when memory for clients is short.',
  complexity: 'O(1)',
  syntax: '<ON | OFF>',
  run(session): void {
    const on = session.isWord(2, 'on');
    if (!on && !session.isWord(2, 'off')) return session.reply.error(SYNTAX_ERROR);
    session.noEvict = on;
    session.reply.ok();
  },
};
