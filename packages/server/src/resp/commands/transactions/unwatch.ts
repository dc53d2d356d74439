/** UNWATCH: no key is watched any more. */
import type { Command } from '../../command.ts';
import { endTransaction } from '../../transaction.ts';

export const unwatch: Command = {
  name: 'unwatch',
  writes: false,
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'transactions',
  categories: ['transaction'],
  since: '2.2.0',
  summary: 'Forgets the keys that are watched.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { transaction } = session;
    if (transaction?.isOpen === false) endTransaction(session);
    else transaction?.unwatch();
    session.reply.ok();
  },
};
