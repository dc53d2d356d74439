/** COPY source destination [DB n] [REPLACE]. */
import { type Command, SYNTAX_ERROR } from '../../command.ts';
import { databaseAt } from '../../database-at.ts';
import { readKey } from '../../key-access.ts';
import { copyKey, isSameKey, placesIn } from './rename-command.ts';
import type { Session } from '../../session.ts';

export const copy: Command = {
  name: 'copy',
  writes: true,
  arity: -3,
  flags: ['denyoom'],
  keys: [1, 2, 1],
  keySpecs: [
    { flags: ['RO', 'access'], first: 1, last: 0, step: 1 },
    { flags: ['OW', 'update'], first: 2, last: 0, step: 1 },
  ],
  group: 'generic',
  categories: ['keyspace'],
  since: '6.2.0',
  summary: 'Copies a value and its expiry to another key.',
  complexity: 'O(N)',
  syntax: 'source:key destination:key [DB destination-db:integer] [REPLACE]',
  places(session) {
    const asked = parse(session);
    return placesIn(session, 2, typeof asked === 'string' ? session.db : asked.db);
  },
  run(session): void {
    const { reply } = session;
    const asked = parse(session);
    if (typeof asked === 'string') return reply.error(asked);
    const { db, replaces } = asked;
    if (db === session.db && isSameKey(session, 1, 2)) {
      return reply.error('ERR source and destination objects are the same');
    }
    if (!readKey(session, 1) || (!replaces && readKey(session, 2, db))) return reply.integer(0);
    copyKey(session, { arg: 1, db: session.db }, { arg: 2, db }, false);
    reply.integer(1);
  },
};

/** The options, or what is wrong with them. */
function parse(session: Session): { readonly db: number; readonly replaces: boolean } | string {
  let { db } = session;
  let replaces = false;
  for (let at = 3; at < session.args.count; at += 1) {
    if (session.isWord(at, 'replace')) {
      replaces = true;
    } else if (session.isWord(at, 'db') && at + 1 < session.args.count) {
      at += 1;
      const to = databaseAt(session, at);
      if (typeof to === 'string') return to;
      db = to;
    } else return SYNTAX_ERROR;
  }
  return { db, replaces };
}
