/** SELECT, RESET and QUIT: the state of a connection. */
import { databaseAt } from '../database-at.ts';
import type { Row } from '../table/row.ts';

const select: Row = {
  name: 'select',
  flags: ['loading', 'stale', 'fast'],
  since: '1.0.0',
  summary: 'Picks the bucket that later commands use.',
  syntax: 'index:integer',
  run(session): void {
    const db = databaseAt(session, 1);
    if (typeof db === 'string') return session.reply.error(db);
    session.db = db;
    session.reply.ok();
  },
};

const reset: Row = {
  name: 'reset',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '6.2.0',
  summary: 'Resets the connection: transaction, user, bucket, protocol, name.',
  comesAfterAll: true,
  run(session): void {
    session.transaction = undefined;
    session.info.access.begin(session);
    session.info.monitors.remove(session);
    session.db = 0;
    session.name = '';
    session.noEvict = false;
    session.noTouch = false;
    session.readsCopies = false;
    session.replies = 'on';
    session.reply.protocol = 2;
    session.reply.status('RESET');
  },
};

const quit: Row = {
  name: 'quit',
  arity: -1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '1.0.0',
  summary: 'Closes the connection after all pending replies.',
  run(session): void {
    session.reply.ok();
    session.closing = true;
  },
};

export const STATE_ROWS: readonly Row[] = [select, reset, quit];
