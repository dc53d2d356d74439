/** RENAME, RENAMENX, COPY and MOVE: atomically copy or move a value with its expiry. */
import { ByteRange } from '@torc/base/byte-range';
import { ringPositionOf, slotOf } from '@torc/base/position';
import { type HeadType, PAGED_STRING } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { reassignPagesToKey, copyPages } from '@torc/collections/copy';
import { PagedString } from '@torc/collections/types/paged-string';
import { FORMAT_VERSION_OF_RELEASE_0_7 } from '@torc/storage/commit-log/frame';
import type { EngineKey } from '@torc/storage/key';
import { type CommandArgs, isKeywordArg, parseNumberArgs, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes, openCollectionOfAnyType } from '../collection-access.ts';
import { lookUpKey, readKey, removeKey, writeKey } from '../key-access.ts';
import { notifyKeyspaceEvent, notifyIfNewKey, isNewKeyEventEnabled } from '../pubsub/notify.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { copyKeyArg } from '../table/keys.ts';
import { OK_REPLY, INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { readPagedStringInSteps } from '../values/paged-string-reads.ts';
import { copyOfViewedValue, reuseViewedValue } from '../values/rewrite.ts';

const rename: CommandTableRow = {
  name: 'rename',
  writes: true,
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['OW', 'update'], first: 2 }],
  since: '1.0.0',
  summary: 'Renames a key, overwriting the destination.',
  syntax: 'key newkey:key',
  replyIfChanged: OK_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const { db, reply } = call;
    if (!readKey(call, 1)) return reply.error('ERR no such key');
    if (!isSameKey(call)) yield* copyKey(call, { arg: 1, db }, { arg: 2, db }, true);
    reply.ok();
  }),
};

const renamenx: CommandTableRow = {
  ...rename,
  name: 'renamenx',
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['OW', 'insert'], first: 2 }],
  summary: 'Renames a key if the destination does not exist.',
  replyIfChanged: INTEGER_ONE_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const { db, reply } = call;
    if (!readKey(call, 1)) return reply.error('ERR no such key');
    if (readKey(call, 2)) return reply.integer(0);
    yield* copyKey(call, { arg: 1, db }, { arg: 2, db }, true);
    reply.integer(1);
  }),
};

const copy: CommandTableRow = {
  name: 'copy',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RO', 'access'] }, { flags: ['OW', 'update'], first: 2 }],
  since: '6.2.0',
  summary: 'Copies a value and its expiry to another key.',
  complexity: 'O(N)',
  syntax: 'source:key destination:key [DB destination-db:integer] [REPLACE]',
  replyIfChanged: INTEGER_ONE_REPLY,
  databases: copyDatabases,
  // A pipeline detects conflicts only among the keys of the selected database, so the option DB needs a barrier.
  comesAfterAll: (args) => copyDatabases(args, 0).length > 1,
  places(call) {
    const asked = parse(call);
    return placesIn(call, 2, typeof asked === 'string' ? call.db : asked.db);
  },
  ...timeSlicedCommandHandler(function* (call) {
    const { reply } = call;
    const asked = parse(call);
    if (typeof asked === 'string') return reply.error(asked);
    const { db, replaces } = asked;
    if (db === call.db && isSameKey(call)) {
      return reply.error('ERR source and destination objects are the same');
    }
    if (!lookUpKey(call, 1) || (!replaces && readKey(call, 2, db))) return reply.integer(0);
    if (call.origin.crossSlot?.isTrial !== true) call.node.uses.noteTransfer({ from: call.db, to: db });
    yield* copyKey(call, { arg: 1, db: call.db }, { arg: 2, db }, false);
    reply.integer(1);
  }),
};

function copyDatabases(args: CommandArgs, db: number): number[] {
  const databases = [db];
  for (let arg = 4; arg < args.count; arg += 1)
    if (isKeywordArg(args, arg - 1, 'db')) databases.push(...parseNumberArgs(args, arg));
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

const move: CommandTableRow = {
  name: 'move',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '1.0.0',
  summary: 'Moves a value and its expiry to another database.',
  syntax: 'key db:integer',
  replyIfChanged: INTEGER_ONE_REPLY,
  databases: (args, db) => [db, ...parseNumberArgs(args, 2)],
  // A pipeline detects conflicts only within the selected database, so a later read could overtake the move.
  comesAfterAll: true,
  places(call) {
    const to = call.database(2);
    return placesIn(call, 1, typeof to === 'number' ? to : call.db);
  },
  ...timeSlicedCommandHandler(function* (call) {
    const { db, reply } = call;
    const to = call.database(2);
    if (typeof to === 'string') return reply.error(to);
    if (to === db) return reply.error('ERR source and destination objects are the same');
    if (!readKey(call, 1) || readKey(call, 1, to)) return reply.integer(0);
    if (call.origin.crossSlot?.isTrial !== true) call.node.uses.noteTransfer({ from: db, to });
    yield* copyKey(call, { arg: 1, db }, { arg: 1, db: to }, true);
    reply.integer(1);
  }),
};

interface Place {
  readonly arg: number;
  readonly db: number;
}

function isSameKey(call: Call): boolean {
  return argBytes(call, 1).equals(argBytes(call, 2));
}

/** Copies a key that exists, and deletes it if `removes`. */
function* copyKey(call: Call, from: Place, to: Place, removes: boolean): TimeSlicedSteps {
  // As in Redis, the destination counts as a new key even if it replaces a value.
  if (isNewKeyEventEnabled(call) && readKey(call, to.arg, to.db)) notifyKeyspaceEvent(call, 'new', to.arg, to.db);
  const source = openCollectionOfAnyType(call, from.arg, from.db);
  if (source === undefined) {
    reuseViewedValue(call, from.arg, from.db, call.view.expiresAtMs);
    writeKey(call, to.arg, to.db);
  } else yield* copyCollection(call, source, from, to, removes);
  if (removes) {
    const verb = from.db === to.db ? 'rename' : 'move';
    removeKey(call, from.arg, from.db);
    notifyKeyspaceEvent(call, `${verb}_from`, from.arg, from.db);
    notifyKeyspaceEvent(call, `${verb}_to`, to.arg, to.db);
  } else notifyKeyspaceEvent(call, 'copy_to', to.arg, to.db);
}

/** `call.view` must show the head of `source`. */
function* copyCollection(call: Call, source: Collection, from: Place, to: Place, removes: boolean): TimeSlicedSteps {
  const { args, keyspace, next } = call;
  const { expiresAtMs, type } = call.view;
  const head = copyOfViewedValue(call);
  if (type === PAGED_STRING && call.node.keepsSiblings(to.db)) {
    const whole = yield* readPagedStringInSteps(new PagedString(source));
    next.value(whole, 0, whole.length, expiresAtMs).fromStored(whole.length);
    writeKey(call, to.arg, to.db);
  } else if (removes && keepsPages(call, source, from, to)) {
    next.value(head, 0, head.length, expiresAtMs).typed(type).fromStored(head.length);
    writeKey(call, to.arg, to.db);
  } else {
    call.node.engine.admit(false);
    announceCopy(call, source, from);
    if (isNewKeyEventEnabled(call)) notifyIfNewKey(call, to.arg, to.db);
    const template = { type: type as HeadType, emptyHead: ByteRange.of(head), expiresAtMs };
    const [start, end] = [args.starts[to.arg] as number, args.ends[to.arg] as number];
    yield* copyPages(source, keyspace.newCollection(to.db, args.bytes, start, end, template));
  }
}

/**
 * In a command across slots, rejects a collection that is too large to copy before all its pages have been fetched.
 * A collection that the transaction has changed is not checked here, because its stored size is outdated.
 */
function announceCopy(call: Call, { head }: Collection, { arg, db }: Place): void {
  const { crossSlot } = call.origin;
  if (crossSlot === undefined || head.identity === undefined) return;
  const { bytes, start, end } = argBytes(call, arg);
  if (!call.keyspace.hasBufferedWrite(db, bytes, start, end)) crossSlot.expectCopy(db, head.identity);
}

/**
 * Hands a collection's pages to its new key, if they are certain to stay in that key's partition. This requires one
 * slot in a database that is sharded or about to be. A standalone node becomes an unsharded ring first.
 */
function keepsPages(call: Call, source: Collection, from: Place, to: Place): boolean {
  const { identity } = source.head;
  if (identity === undefined || from.db !== to.db) return false;
  const key = argBytes(call, to.arg);
  const isSameSlot = slotOf(identity.position) === slotOf(ringPositionOf(key.bytes, key.start, key.end));
  const { engine, member } = call.node;
  if (!isSameSlot && (call.origin.crossSlot !== undefined || member?.relocation.allowsOtherSlot(to.db) === false))
    return false;
  if (!reassignPagesToKey(source, key)) return false;
  // Release 0.6 can turn a standalone node into a sharded ring without relocating any pages.
  if (!isSameSlot && member === undefined) engine.format.raise(FORMAT_VERSION_OF_RELEASE_0_7);
  return true;
}

/** Returns the source key (argument 1 in the current database) and the destination (argument `arg` in `db`). */
function placesIn(call: Call, arg: number, db: number): EngineKey[] {
  return [copyKeyArg(call.args, call.db, 1), copyKeyArg(call.args, db, arg)];
}

export const RENAME_COMMANDS: readonly CommandTableRow[] = [rename, renamenx, copy, move];
