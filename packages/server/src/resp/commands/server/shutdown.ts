/** SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]: ends the process in order. */
import { SYNTAX_ERROR } from '../../command.ts';
import type { Row } from '../../table/row.ts';

export const shutdown: Row = {
  name: 'shutdown',
  flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi', 'allow_busy'],
  since: '1.0.0',
  summary: 'Stops the node cleanly.',
  complexity: 'O(N)',
  syntax: '[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]',
  comesAfterAll: true,
  run(session): void {
    const { args, info, reply } = session;
    const words = ['nosave', 'save', 'now', 'force', 'abort'].map((word) => {
      for (let at = 1; at < args.count; at += 1) if (session.isWord(at, word)) return true;
      return false;
    });
    const [nosave, save, , , abort] = words;
    const known = words.filter(Boolean).length;
    if (known !== args.count - 1 || (nosave === true && save === true) || (abort === true && known > 1)) {
      return reply.error(SYNTAX_ERROR);
    }
    if (abort === true) return reply.error('ERR No shutdown in progress.');
    session.closing = true;
    info.shutdown();
  },
};
