/** RESTORE: creates a key from a DUMP payload of Redis, Valkey or Torc. */
import { CodecError } from '@torc/base/errors';
import type { KeyValueParseEvent } from '@torc/rdb/events';
import { RDB_VALUE_TYPE } from '@torc/rdb/format';
import { parseDumpPayload } from '@torc/rdb/payload';
import { ValueReader } from '@torc/rdb/read/value-reader';
import { parseInt64Arg, NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes } from '../collection-access.ts';
import { CommandAborted, TorcLimitError } from '../errors.ts';
import { deleteKey, readKey, writeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { OK_REPLY, type CommandTableRow } from '../table/row.ts';
import { keyExpiryTimeMsOf } from '../values/expiry.ts';
import { BAD_FORMAT_ERROR, type CollectionBuilder, newCollectionBuilder } from './builders.ts';

/** The input that is parsed between two yields. Compression can make it stand for 88 times as much. */
const STEP_BYTES = 16 * 1024;

export const restore: CommandTableRow = {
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
  replyIfChanged: OK_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const { args, reply } = call;
    const options = parse(call);
    if (typeof options === 'string') return reply.error(options);
    const nowMs = call.node.wallMs();
    const existed = readKey(call, 1);
    if (existed && !options.replaces) return reply.error('BUSYKEY Target key name already exists.');
    const ttl = parseInt64Arg(args, 2);
    if (ttl === undefined) return reply.error(NOT_AN_INTEGER);
    if (ttl < 0) return reply.error('ERR Invalid TTL value, must be >= 0');
    const payload = parseDumpPayload(argBytes(call, 3).view());
    if (payload === undefined) return reply.error('ERR DUMP payload version or checksum are wrong');
    const expiresAtMs = ttl === 0 ? 0 : keyExpiryTimeMsOf(options.isAbsolute ? 'pxat' : 'px', ttl, nowMs, 'restore');

    // Migration tools and Redis's MIGRATE load data with this command.
    call.node.uses.noteForeignData(call.db);
    const reader = new ValueReader(payload.version, { db: call.db, name: argBytes(call, 1).view(), expiresAtMs });
    const events = eventsOf(reader, payload.value);
    const isExpired = expiresAtMs !== 0 && expiresAtMs <= nowMs;
    if (!isExpired && (yield* store(call, events, expiresAtMs, existed))) notifyKeyspaceEvent(call, 'restore', 1);
    else if (deleteKey(call, 1)) notifyKeyspaceEvent(call, 'del', 1);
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
      const value = parseInt64Arg(args, at);
      if (value === undefined) return NOT_AN_INTEGER;
      if (word === 'idletime' && value < 0) return 'ERR Invalid IDLETIME value, must be >= 0';
      if (word === 'freq' && (value < 0 || value > 255)) return 'ERR Invalid FREQ value, must be >= 0 and <= 255';
    }
  }
  return options;
}

/** Returns false, and writes nothing, for a hash whose fields have all expired. */
function* store(
  call: Call,
  events: Iterable<KeyValueParseEvent | undefined>,
  expiresAtMs: number,
  existed: boolean,
): TimeSlicedSteps<boolean> {
  let builder: CollectionBuilder | undefined;
  for (const event of events) {
    if (event === undefined) yield;
    else if (event.kind === 'skipped' || event.kind === 'omitted') {
      throw new TorcLimitError(`ERR the payload has ${event.detail}, which Torc cannot store`);
    } else if (event.kind === 'string') {
      call.next.value(event.value, 0, event.value.length, expiresAtMs);
      writeKey(call, 1);
    } else if (event.kind === 'begin') builder = newCollectionBuilder(call, event.type, expiresAtMs);
    else if (event.kind !== 'end') yield* (builder as CollectionBuilder).add(event);
  }
  if (builder?.finish() === false) return false;
  // As in Redis, the key counts as new even if it replaces a value. `writeKey` has reported a string that did not.
  if (builder !== undefined || existed) notifyKeyspaceEvent(call, 'new', 1);
  return true;
}

/**
 * Yields the value's events, and `undefined` between two steps of input. The builders yield only for elements, and a
 * payload can have any amount of data without one, such as empty nodes or deleted stream entries.
 */
function* eventsOf(reader: ValueReader, value: Uint8Array): Generator<KeyValueParseEvent | undefined, void, void> {
  // A string is decoded at once, so steps would only add a copy.
  const stepBytes = value[0] === RDB_VALUE_TYPE.string ? value.length : STEP_BYTES;
  try {
    for (let at = 0; at < value.length; at += stepBytes) {
      if (at > 0) yield undefined;
      reader.push(value.subarray(at, at + stepBytes));
      for (let event = reader.next(); event !== undefined; event = reader.next()) yield event;
    }
    reader.finish();
  } catch (error) {
    throw error instanceof CodecError ? new CommandAborted(BAD_FORMAT_ERROR) : error;
  }
}
