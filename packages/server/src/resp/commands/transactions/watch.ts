/** WATCH key [key …]: EXEC does nothing if one of them has changed by then. */
import { keyAt } from '../../table/command-keys.ts';
import type { Command } from '../../command.ts';
import { Transaction, MOST_QUEUED_BYTES, MOST_WATCHED_KEYS } from '../../transaction.ts';

export const TOO_MANY_WATCHED: string = `ERR a connection watches at most ${MOST_WATCHED_KEYS} keys and ${MOST_QUEUED_BYTES} bytes of them`;

export const watch: Command = {
  name: 'watch',
  writes: false,
  arity: -2,
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keys: [1, -1, 1],
  keySpecs: [{ flags: ['RO'], first: 1, last: -1, step: 1 }],
  group: 'transactions',
  categories: ['transaction'],
  since: '2.2.0',
  summary: 'Watches keys for changes until EXEC.',
  complexity: 'O(1)',
  syntax: 'key ...',
  comesAfterAll: true,
  run(session): void {
    const { args, db, reply } = session;
    const transaction = session.transaction ?? new Transaction();
    if (transaction.isOpen) return reply.error('ERR WATCH inside MULTI is not allowed');
    for (let at = 1; at < args.count; at += 1) {
      if (!transaction.watch(session, keyAt(session, db, at))) {
        return reply.error(TOO_MANY_WATCHED);
      }
    }
    session.transaction = transaction;
    reply.ok();
  },
};
