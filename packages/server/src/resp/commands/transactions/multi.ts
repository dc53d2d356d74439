/** MULTI: what follows is queued until EXEC. */
import type { Command } from '../../command.ts';
import { Transaction } from '../../transaction.ts';

export const multi: Command = {
  name: 'multi',
  writes: false,
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'transactions',
  categories: ['transaction'],
  since: '1.2.0',
  summary: 'Begins a transaction.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { reply } = session;
    if (session.transaction?.isOpen === true) return reply.error('ERR MULTI calls can not be nested');
    session.transaction ??= new Transaction();
    session.transaction.isOpen = true;
    reply.ok();
  },
};
