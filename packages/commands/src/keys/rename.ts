/** RENAME, RENAMENX, COPY and MOVE: a value and its expiry under another key, and gone from the first one or not, at once. */
import type { EngineKey } from '@torc/storage/key';
import { equalBytes } from '@torc/base/bytes';
import { SYNTAX_ERROR } from '../command.ts';
import { readKey, removeKey, requireSizes, writeKey } from '../key-access.ts';
import { databaseAt } from '../database-at.ts';
import type { Session } from '../session.ts';
import { keyAt } from '../table/keys.ts';
import type { Row } from '../table/row.ts';

const rename: Row = {
  name: 'rename',
  writes: true,
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['OW', 'update'], first: 2 }],
  since: '1.0.0',
  summary: 'Renames a key, overwriting the destination.',
  syntax: 'key newkey:key',
  run(session): void {
    const { db, reply } = session;
    const isSame = isSameKey(session, 1, 2);
    const found = isSame ? readKey(session, 1) : copyKey(session, { arg: 1, db }, { arg: 2, db }, true);
    if (found) reply.ok();
    else reply.error('ERR no such key');
  },
};

const renamenx: Row = {
  ...rename,
  name: 'renamenx',
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['OW', 'insert'], first: 2 }],
  summary: 'Renames a key if the destination does not exist.',
  run(session): void {
    const { db, reply } = session;
    if (!readKey(session, 1)) return reply.error('ERR no such key');
    if (readKey(session, 2)) return reply.integer(0);
    copyKey(session, { arg: 1, db }, { arg: 2, db }, true);
    reply.integer(1);
  },
};

const copy: Row = {
  name: 'copy',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RO', 'access'] }, { flags: ['OW', 'update'], first: 2 }],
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

const move: Row = {
  name: 'move',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '1.0.0',
  summary: 'Moves a value and its expiry to another bucket.',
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

interface Place {
  readonly arg: number;
  readonly db: number;
}

/** Whether two arguments are the same bytes. */
function isSameKey({ args }: Session, a: number, b: number): boolean {
  const { bytes, starts, ends } = args;
  const [aStart, aEnd, bStart, bEnd] = [starts[a], ends[a], starts[b], ends[b]] as [number, number, number, number];
  return equalBytes(bytes, aStart, aEnd, bytes, bStart, bEnd);
}

/** Copies what `from` has to `to`, and deletes it there if asked: both or none. `false`: there is nothing. */
function copyKey(session: Session, from: Place, to: Place, removes: boolean): boolean {
  const { next, view } = session;
  if (!readKey(session, from.arg, from.db)) return false;
  const value = view.bytes.slice(view.valueStart, view.valueEnd);
  const { expiresAtMs } = view;
  requireSizes(session, to.arg, value.length, value.length);
  session.keyspace.atomically(() => {
    next.value(value, 0, value.length, expiresAtMs).fromStored(value.length);
    writeKey(session, to.arg, to.db);
    if (removes) removeKey(session, from.arg, from.db);
  });
  return true;
}

/** Key 1 here and key `arg` in another bucket. */
function placesIn(session: Session, arg: number, db: number): EngineKey[] {
  return [keyAt(session, session.db, 1), keyAt(session, db, arg)];
}

export const RENAME_ROWS: readonly Row[] = [rename, renamenx, copy, move];
