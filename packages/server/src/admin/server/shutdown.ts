/** SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]: ends the process in order. */
import { SYNTAX_ERROR } from '@torc/commands/command';
import type { Row } from '@torc/commands/table/row';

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
    const given = Array.from({ length: args.count - 1 }, (_, at) => session.text(at + 1).toLowerCase());
    const known = new Set(['nosave', 'save', 'now', 'force', 'abort'].filter((word) => given.includes(word)));
    if (known.size !== given.length || (known.has('nosave') && known.has('save'))) return reply.error(SYNTAX_ERROR);
    if (known.has('abort')) return reply.error(known.size > 1 ? SYNTAX_ERROR : 'ERR No shutdown in progress.');
    session.closing = true;
    info.shutdown();
  },
};
