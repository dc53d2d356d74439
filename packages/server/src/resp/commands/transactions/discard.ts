/** DISCARD: the end of a transaction that does nothing. */
import type { Command } from '../../command.ts';
import { endTransaction } from '../../transaction.ts';

export const discard: Command = {
  name: 'discard',
  writes: false,
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'transactions',
  categories: ['transaction'],
  since: '2.0.0',
  summary: 'Forgets what was queued since MULTI, and what was watched.',
  complexity: 'O(N)',
  syntax: '',
  run(session): void {
    if (session.transaction?.isOpen !== true) return session.reply.error('ERR DISCARD without MULTI');
    endTransaction(session);
    session.reply.ok();
  },
};
