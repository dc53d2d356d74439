/** SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]: stops the node cleanly. */
import { SYNTAX_ERROR } from '../../args.ts';
import type { AdminCommandRow } from '../admin-server.ts';

export const shutdown: AdminCommandRow = {
  name: 'shutdown',
  flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi', 'allow_busy'],
  since: '1.0.0',
  summary: 'Stops the node cleanly.',
  complexity: 'O(N)',
  syntax: '[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]',
  comesAfterAll: true,
  run(call): void {
    const { args, server, reply } = call;
    const given = Array.from({ length: args.count - 1 }, (_, at) => call.text(at + 1).toLowerCase());
    const known = new Set(['nosave', 'save', 'now', 'force', 'abort'].filter((word) => given.includes(word)));
    if (known.size !== given.length || (known.has('nosave') && known.has('save'))) return reply.error(SYNTAX_ERROR);
    if (known.has('abort')) return reply.error(known.size > 1 ? SYNTAX_ERROR : 'ERR No shutdown in progress.');
    // As in Redis, a failure of the requested save prevents the shutdown, unless it is forced.
    const needsSave = known.has('save') && !known.has('force') && !call.server.saves.isRunning;
    const refusal = needsSave ? call.server.saves.admit() : undefined;
    if (refusal !== undefined) return reply.error(refusal);
    call.session.closing = true;
    server.shutdown();
  },
};
