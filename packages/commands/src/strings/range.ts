/** GETRANGE, SETRANGE and APPEND: parts of a value. */
import { copyBytes } from '@torc/base/bytes';
import type { ByteSpan } from '@torc/collections/pages/span';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import { argLength, NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes } from '../collection-access.ts';
import { lookUpStringOrHead, lookUpStringPart } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { editInPages, shouldEditInPages, writeInSteps } from '../values/paged-string-edits.ts';
import { isPagedString, replyWithPagedRange, STRING_STEP_BYTES, stringLengthOf } from '../values/paged-string-reads.ts';
import { zeroPaddedValue, readValueLength, replaceValueKeepingType } from '../values/rewrite.ts';

const getrange: CommandTableRow = {
  name: 'getrange',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '2.4.0',
  summary: 'Returns a part of a value.',
  complexity: 'O(N)',
  syntax: 'key start:integer end:integer',
  run: answerRange,
};

const substr: CommandTableRow = {
  ...getrange,
  name: 'substr',
  since: '1.0.0',
  summary: 'Returns a part of a value: the old name of GETRANGE.',
};

/** A write beyond this length gets Redis's error. Torc's own value limit is lower, and has a different error. */
const REDIS_MAX_BYTES = 512 * 1024 * 1024;

/** SETRANGE pads a shorter value with zeros. */
const setrange: CommandTableRow = {
  name: 'setrange',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '2.2.0',
  summary: 'Overwrites a part of a value and returns the new length.',
  syntax: 'key offset:integer value',
  run(call): void {
    const { args, reply } = call;
    const offset = call.int64(2);
    if (offset === undefined) return reply.error(NOT_AN_INTEGER);
    if (offset < 0) return reply.error('ERR offset is out of range');
    const at = clampToSafeInteger(offset);
    const partBytes = argLength(args, 3);
    const before = readValueLength(call);
    if (partBytes === 0) return reply.integer(before);
    if (at + partBytes > REDIS_MAX_BYTES) {
      return reply.error('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
    }
    writePart(call, 3, at, before, 'setrange');
  },
};

const append: CommandTableRow = {
  name: 'append',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'insert'] }],
  since: '2.0.0',
  summary: 'Appends to a value and returns the new length.',
  syntax: 'key value',
  run(call): void {
    const before = readValueLength(call);
    writePart(call, 2, before, before, 'append');
  },
};

/**
 * Writes argument `arg` at offset `at` of the value that the command has just read, and replies with the value's new
 * length. `before` is the value's length before the write.
 */
function writePart(call: Call, arg: number, at: number, before: number, event: KeyEvent): void {
  const part = argBytes(call, arg);
  const length = Math.max(before, at + part.length);
  if (shouldEditInPages(call, length, part.length)) return writePartInPages(call, part, at, length, event);
  const value = zeroPaddedValue(call, length);
  copyBytes(part.bytes, part.start, part.end, value, at);
  replaceValueKeepingType(call, value);
  notifyKeyspaceEvent(call, event, 1);
  call.reply.integer(length);
}

function writePartInPages(call: Call, part: ByteSpan, at: number, length: number, event: KeyEvent): void {
  editInPages(call, length, (value) => writeAndReply(call, writeInSteps(value, at, part), length, event));
}

function* writeAndReply(call: Call, write: TimeSlicedSteps, length: number, event: KeyEvent): TimeSlicedSteps {
  yield* write;
  notifyKeyspaceEvent(call, event, 1);
  call.reply.integer(length);
}

/** Replies with the inclusive byte range in arguments 2 and 3. Negative offsets count from the end of the value. */
function answerRange(call: Call): void {
  const { reply, view } = call;
  const first = call.int64(2);
  const last = call.int64(3);
  if (first === undefined || last === undefined) return reply.error(NOT_AN_INTEGER);
  const isShort = first < 0 === last < 0 && Number(last) - Number(first) < STRING_STEP_BYTES;
  if (!(isShort ? lookUpStringPart : lookUpStringOrHead)(call, 1)) return reply.bulk(view.bytes, 0, 0);
  const length = stringLengthOf(view);
  if (first < 0 && last < 0 && first > last) return reply.bulk(view.bytes, 0, 0);
  let from = clampToSafeInteger(first);
  let to = clampToSafeInteger(last);
  if (from < 0) from = Math.max(0, length + from);
  if (to < 0) to = Math.max(0, length + to);
  to = Math.min(to, length - 1);
  if (from > to || length === 0) return reply.bulk(view.bytes, 0, 0);
  if (isPagedString(view)) replyWithPagedRange(call, 1, from, to + 1);
  else reply.bulk(view.bytes, view.valueStart + from, view.valueStart + to + 1, view.words);
}

export const STRING_RANGE_COMMANDS: readonly CommandTableRow[] = [getrange, substr, setrange, append];
