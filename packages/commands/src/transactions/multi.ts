/** MULTI and DISCARD: a transaction is opened, or dropped. */
import { Transaction, endTransaction } from '../transaction.ts';
import type { Row } from '../table/row.ts';

const multi: Row = {
  name: 'multi',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  since: '1.2.0',
  summary: 'Begins a transaction.',
  run(session): void {
    const { reply } = session;
    if (session.transaction?.isOpen === true) return reply.error('ERR MULTI calls can not be nested');
    session.transaction ??= new Transaction();
    session.transaction.isOpen = true;
    reply.ok();
  },
};

const discard: Row = {
  name: 'discard',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  since: '2.0.0',
  summary: 'Discards the queued commands and stops watching keys.',
  complexity: 'O(N)',
  run(session): void {
    if (session.transaction?.isOpen !== true) return session.reply.error('ERR DISCARD without MULTI');
    endTransaction(session);
    session.reply.ok();
  },
};

export const MULTI_ROWS: readonly Row[] = [multi, discard];
