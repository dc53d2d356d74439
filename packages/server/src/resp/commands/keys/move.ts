/** MOVE key db: to another bucket, if it is not there. */
import type { Command } from '../../command.ts';
import { databaseAt } from '../../database-at.ts';
import { readKey } from '../../key-access.ts';
import { copyKey, placesIn } from './rename-command.ts';

export const move: Command = {
  name: 'move',
  writes: true,
  arity: 3,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '1.0.0',
  summary: 'Moves a value and its expiry to another bucket.',
  complexity: 'O(1)',
  syntax: 'key db:integer',
  places(session) {
    const to = databaseAt(session, 2);
    return placesIn(session, 1, typeof to === 'number' ? to : session.db);
  },
  run(session): void {
    const { db, reply } = session;
    const to = databaseAt(session, 2);
    if (typeof to === 'string') return reply.error(to);
    if (to === db) return reply.error('ERR source and destination objects are the same');
    if (!readKey(session, 1) || readKey(session, 1, to)) return reply.integer(0);
    copyKey(session, { arg: 1, db }, { arg: 1, db: to }, true);
    reply.integer(1);
  },
};
