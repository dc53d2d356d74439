/** WATCH and UNWATCH: EXEC does nothing if a watched key has changed. */
import { keyAt } from '../table/keys.ts';
import { Transaction, MOST_QUEUED_BYTES, MOST_WATCHED_KEYS, endTransaction } from '../transaction.ts';
import type { Row } from '../table/row.ts';

export const TOO_MANY_WATCHED: string = `ERR a connection watches at most ${MOST_WATCHED_KEYS} keys and ${MOST_QUEUED_BYTES} bytes of them`;

const watch: Row = {
  name: 'watch',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keySpecs: [{ flags: ['RO'], last: -1 }],
  since: '2.2.0',
  summary: 'Watches keys for changes until EXEC.',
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

const unwatch: Row = {
  name: 'unwatch',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  since: '2.2.0',
  summary: 'Stops watching all keys.',
  run(session): void {
    const { transaction } = session;
    if (transaction?.isOpen === false) endTransaction(session);
    else transaction?.unwatch();
    session.reply.ok();
  },
};

export const WATCH_ROWS: readonly Row[] = [watch, unwatch];
