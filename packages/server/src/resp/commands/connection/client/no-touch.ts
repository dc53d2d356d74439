/** CLIENT NO-TOUCH ON|OFF. */
import { type Command, SYNTAX_ERROR } from '../../../command.ts';

export const clientNoTouch: Command = {
  name: 'client|no-touch',
  writes: false,
  arity: 3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '7.2.0',
  summary: 'Says whether reads count as use of a key; noted and shown.',
  complexity: 'O(1)',
  syntax: '<ON | OFF>',
  run(session): void {
    const on = session.isWord(2, 'on');
    if (!on && !session.isWord(2, 'off')) return session.reply.error(SYNTAX_ERROR);
    session.noTouch = on;
    session.reply.ok();
  },
};
