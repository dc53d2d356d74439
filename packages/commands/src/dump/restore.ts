/** RESTORE: creates a key from a DUMP payload of Redis, Valkey or Torc. */
import { CodecError } from '@torc/base/errors';
import { FEATURE_COLLECTIONS } from '@torc/base/ports/transport';
import type { KeyEvent } from '@torc/rdb/events';
import { parseDumpPayload } from '@torc/rdb/payload';
import { ValueReader } from '@torc/rdb/read/value-reader';
import { int64At, NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argSpan } from '../collection-access.ts';
import { CommandAborted } from '../errors.ts';
import { readKey, removeKey, writeKey } from '../key-access.ts';
import { notify } from '../pubsub/notify.ts';
import { runsInSlices, type Steps } from '../slicing/sliced.ts';
import { OK_REPLY, type Row } from '../table/row.ts';
import { invalidExpiryError, expiryTimeMsOf } from '../values/expiry.ts';
import { BAD_FORMAT_ERROR, type CollectionBuilder, builderOf } from './builders.ts';

export const restore: Row = {
  name: 'restore',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'] }],
  categories: ['keyspace', 'dangerous'],
  since: '2.6.0',
  summary: 'Creates a key from a DUMP payload. IDLETIME and FREQ have no effect.',
  complexity: 'O(N log N)',
  syntax: 'key ttl:integer serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds:integer] [FREQ frequency:integer]',
  opensCollections: true,
  needsFeature: FEATURE_COLLECTIONS,
  replyIfChanged: OK_REPLY,
  ...runsInSlices(function* (call) {
    const { args, reply } = call;
    const options = parse(call);
    if (typeof options === 'string') return reply.error(options);
    const nowMs = call.node.wallMs();
    const existed = readKey(call, 1);
    if (existed && !options.replaces) return reply.error('BUSYKEY Target key name already exists.');
    const ttl = int64At(args, 2);
    if (ttl === undefined) return reply.error(NOT_AN_INTEGER);
    if (ttl < 0) return reply.error('ERR Invalid TTL value, must be >= 0');
    const payload = parseDumpPayload(argSpan(call, 3).view());
    if (payload === undefined) return reply.error('ERR DUMP payload version or checksum are wrong');
    const expiresAtMs = ttl === 0 ? 0 : expiryTimeMsOf(options.isAbsolute ? 'pxat' : 'px', ttl, nowMs);
    if (expiresAtMs === undefined) return reply.error(invalidExpiryError('restore'));

    const reader = new ValueReader(payload.version, { db: call.db, name: argSpan(call, 1).view(), expiresAtMs });
    reader.push(payload.value);
    const isExpired = expiresAtMs !== 0 && expiresAtMs <= nowMs;
    if (!isExpired && (yield* store(call, reader, expiresAtMs, existed))) notify(call, 'restore', 1);
    else if (removeKey(call, 1)) notify(call, 'del', 1);
    reply.ok();
  }),
};

/** Parses the options. A string result is an error reply. */
function parse(call: Call): { readonly replaces: boolean; readonly isAbsolute: boolean } | string {
  const { args } = call;
  const options = { replaces: false, isAbsolute: false };
  let usage: 'idletime' | 'freq' | undefined;
  for (let at = 4; at < args.count; at += 1) {
    if (call.isWord(at, 'replace')) options.replaces = true;
    else if (call.isWord(at, 'absttl')) options.isAbsolute = true;
    else {
      const word = (['idletime', 'freq'] as const).find((name) => call.isWord(at, name));
      at += 1;
      if (word === undefined || at === args.count || word !== (usage ?? word)) return SYNTAX_ERROR;
      usage = word;
      const value = int64At(args, at);
      if (value === undefined) return NOT_AN_INTEGER;
      if (word === 'idletime' && value < 0) return 'ERR Invalid IDLETIME value, must be >= 0';
      if (word === 'freq' && (value < 0 || value > 255)) return 'ERR Invalid FREQ value, must be >= 0 and <= 255';
    }
  }
  return options;
}

/** Returns false, and writes nothing, for a hash whose fields have all expired. */
function* store(call: Call, reader: ValueReader, expiresAtMs: number, existed: boolean): Steps<boolean> {
  let builder: CollectionBuilder | undefined;
  for (let event = nextEvent(reader); event !== undefined; event = nextEvent(reader)) {
    if (event.kind === 'skipped' || event.kind === 'omitted') {
      throw new CommandAborted(`ERR the payload has ${event.detail}, which Torc cannot store`);
    }
    if (event.kind === 'string') {
      call.next.value(event.value, 0, event.value.length, expiresAtMs);
      writeKey(call, 1);
    } else if (event.kind === 'begin') builder = builderOf(call, event.type, expiresAtMs);
    else if (event.kind !== 'end') yield* (builder as CollectionBuilder).add(event);
  }
  if (builder?.finish() === false) return false;
  // As in Redis, the key counts as new even if it replaces a value. `writeKey` has reported a string that did not.
  if (builder !== undefined || existed) notify(call, 'new', 1);
  return true;
}

function nextEvent(reader: ValueReader): KeyEvent | undefined {
  try {
    const event = reader.next();
    if (event === undefined) reader.finish();
    return event;
  } catch (error) {
    throw error instanceof CodecError ? new CommandAborted(BAD_FORMAT_ERROR) : error;
  }
}
