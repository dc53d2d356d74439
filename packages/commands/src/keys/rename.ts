/** RENAME, RENAMENX, COPY and MOVE: atomically copy or move a value with its expiry. */
import { equalBytes } from '@torc/base/bytes';
import type { EngineKey } from '@torc/storage/key';
import { type CommandArgs, isWord, numbersAt, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { lookUpKey, readKey, removeKey, writeKey } from '../key-access.ts';
import { notify, reportsNewKeys } from '../pubsub/notify.ts';
import { keyAt } from '../table/keys.ts';
import { OK_REPLY, ONE_REPLY, type Row } from '../table/row.ts';

const rename: Row = {
  name: 'rename',
  writes: true,
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['OW', 'update'], first: 2 }],
  since: '1.0.0',
  summary: 'Renames a key, overwriting the destination.',
  syntax: 'key newkey:key',
  replyIfChanged: OK_REPLY,
  run(call): void {
    const { db, reply } = call;
    const isSame = isSameKey(call, 1, 2);
    const found = isSame ? readKey(call, 1) : copyKey(call, { arg: 1, db }, { arg: 2, db }, true);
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
  replyIfChanged: ONE_REPLY,
  run(call): void {
    const { db, reply } = call;
    if (!readKey(call, 1)) return reply.error('ERR no such key');
    if (readKey(call, 2)) return reply.integer(0);
    copyKey(call, { arg: 1, db }, { arg: 2, db }, true);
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
  replyIfChanged: ONE_REPLY,
  databases: copyDatabases,
  places(call) {
    const asked = parse(call);
    return placesIn(call, 2, typeof asked === 'string' ? call.db : asked.db);
  },
  run(call): void {
    const { reply } = call;
    const asked = parse(call);
    if (typeof asked === 'string') return reply.error(asked);
    const { db, replaces } = asked;
    if (db === call.db && isSameKey(call, 1, 2)) {
      return reply.error('ERR source and destination objects are the same');
    }
    if (!lookUpKey(call, 1) || (!replaces && readKey(call, 2, db))) return reply.integer(0);
    copyKey(call, { arg: 1, db: call.db }, { arg: 2, db }, false);
    reply.integer(1);
  },
};

function copyDatabases(args: CommandArgs, db: number): number[] {
  const databases = [db];
  for (let arg = 4; arg < args.count; arg += 1)
    if (isWord(args, arg - 1, 'db')) databases.push(...numbersAt(args, arg));
  return databases;
}

/** Parses the options of COPY. A string result is an error reply. */
function parse(call: Call): { readonly db: number; readonly replaces: boolean } | string {
  let { db } = call;
  let replaces = false;
  for (let at = 3; at < call.args.count; at += 1) {
    if (call.isWord(at, 'replace')) {
      replaces = true;
    } else if (call.isWord(at, 'db') && at + 1 < call.args.count) {
      at += 1;
      const to = call.database(at);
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
  summary: 'Moves a value and its expiry to another database.',
  syntax: 'key db:integer',
  replyIfChanged: ONE_REPLY,
  databases: (args, db) => [db, ...numbersAt(args, 2)],
  places(call) {
    const to = call.database(2);
    return placesIn(call, 1, typeof to === 'number' ? to : call.db);
  },
  run(call): void {
    const { db, reply } = call;
    const to = call.database(2);
    if (typeof to === 'string') return reply.error(to);
    if (to === db) return reply.error('ERR source and destination objects are the same');
    if (!readKey(call, 1) || readKey(call, 1, to)) return reply.integer(0);
    copyKey(call, { arg: 1, db }, { arg: 1, db: to }, true);
    reply.integer(1);
  },
};

interface Place {
  readonly arg: number;
  readonly db: number;
}

function isSameKey({ args }: Call, a: number, b: number): boolean {
  const { bytes, starts, ends } = args;
  const [aStart, aEnd, bStart, bEnd] = [starts[a], ends[a], starts[b], ends[b]] as [number, number, number, number];
  return equalBytes(bytes, aStart, aEnd, bytes, bStart, bEnd);
}

/** Copies a key, and deletes the source if `removes`. Returns false if there is no source. */
function copyKey(call: Call, from: Place, to: Place, removes: boolean): boolean {
  const { next, view } = call;
  if (!readKey(call, from.arg, from.db)) return false;
  const value = view.bytes.slice(view.valueStart, view.valueEnd);
  const { expiresAtMs } = view;
  next.value(value, 0, value.length, expiresAtMs).fromStored(value.length);
  // As in Redis, the destination counts as a new key even if it replaces a value.
  if (reportsNewKeys(call) && readKey(call, to.arg, to.db)) notify(call, 'new', to.arg, to.db);
  writeKey(call, to.arg, to.db);
  if (removes) {
    const verb = from.db === to.db ? 'rename' : 'move';
    removeKey(call, from.arg, from.db);
    notify(call, `${verb}_from`, from.arg, from.db);
    notify(call, `${verb}_to`, to.arg, to.db);
  } else notify(call, 'copy_to', to.arg, to.db);
  return true;
}

/** Returns the source key (argument 1 in the current database) and the destination (argument `arg` in `db`). */
function placesIn(call: Call, arg: number, db: number): EngineKey[] {
  return [keyAt(call.args, call.db, 1), keyAt(call.args, db, arg)];
}

export const RENAME_ROWS: readonly Row[] = [rename, renamenx, copy, move];
