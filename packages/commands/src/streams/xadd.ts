/** XADD, XTRIM, XDEL and XSETID: the commands that change a stream's entries. */
import { Stream, EMPTY_STREAM_TEMPLATE } from '@torc/collections/types/stream';
import { encodeEntry, encodedEntryBytes } from '@torc/collections/types/stream-entry';
import { type NumberOrBigInt64, MAX_U64, StreamId, ZERO_ID } from '@torc/collections/types/stream-id';
import { SYNTAX_ERROR } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { argBytesWithinValueSizeLimit, newCollection, notifyCollectionChange } from '../collection-access.ts';
import { wrongArity, abortCommand } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { runTimeSlicedSteps, timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { ENTRY_DELETION_POLICY_SYNTAX } from './references.ts';
import { NO_SUCH_KEY, openStream } from './stream-access.ts';
import { parseIdArg, argEqualsChar, parseLongArg, parseIdWithWildcardSequence } from './stream-args.ts';
import { replyId } from './stream-reply.ts';
import { TrimOptions } from './trimming.ts';

const TRIMMING = '<MAXLEN | MINID> [= | ~] threshold [LIMIT count:integer]';
const NOT_ABOVE_LAST = 'ERR The ID specified in XADD is equal or smaller than the target stream top item';

const xadd: CommandTableRow = {
  name: 'xadd',
  since: '5.0.0',
  summary: 'Appends an entry to a stream, and returns its ID.',
  complexity: 'O(log N)',
  syntax: `key [NOMKSTREAM] ${ENTRY_DELETION_POLICY_SYNTAX} [${TRIMMING}] <* | id> {field value} ...`,
  writes: true,
  flags: ['denyoom', 'fast'],
  tips: ['nondeterministic_output'],
  keySpecs: [{ flags: ['RW', 'update'], notes: 'Trimming can remove entries, so this is more than an insertion' }],
  run(call): void {
    const { args, reply } = call;
    const trimming = new TrimOptions();
    let mayCreate = true;
    let wanted: StreamId | NumberOrBigInt64 | undefined;
    let arg = 2;
    while (wanted === undefined && arg < args.count && !argEqualsChar(args, arg, '*')) {
      const isNoCreate = call.isWord(arg, 'nomkstream');
      const next = isNoCreate ? arg + 1 : trimming.parse(args, arg);
      if (isNoCreate) mayCreate = false;
      if (next > arg) arg = next;
      else wanted = parseIdWithWildcardSequence(args, arg) ?? parseIdArg(args, arg);
    }
    trimming.validate(false);
    const first = arg + 1;
    if (args.count - first < 2 || (args.count - first) % 2 === 1) return reply.error(wrongArity(xadd));
    if (typeof wanted === 'object' && wanted.isZero)
      abortCommand('ERR The ID specified in XADD must be greater than 0-0');

    const existing = openStream(call, 1);
    if (existing === undefined && !mayCreate) return reply.null();
    const stream = existing ?? new Stream(newCollection(call, 1, EMPTY_STREAM_TEMPLATE));
    const id = nextId(stream.lastId, wanted, call.node.wallMs());
    const sizeBytes = encodedEntryBytes(args, first);
    if (sizeBytes > call.node.limits.valueBytes)
      for (let at = first; at < args.count; at += 1) argBytesWithinValueSizeLimit(call, at);
    stream.append(id, encodeEntry(args, first, sizeBytes));
    notifyCollectionChange(call, 'xadd', 1, stream.collection);
    replyId(reply, id);
    if (trimming.involvesGroups) runTimeSlicedSteps(call, trim(call, trimming, stream));
    else if (trimming.apply(stream) > 0) notifyKeyspaceEvent(call, 'xtrim', 1);
  },
};

function* trim(call: Call, trimming: TrimOptions, stream: Stream): TimeSlicedSteps {
  if ((yield* trimming.applyInSteps(stream)) > 0) notifyKeyspaceEvent(call, 'xtrim', 1);
}

/** `wanted` is a whole ID, only its milliseconds, or nothing. If the clock is behind, the last ID is incremented. */
function nextId(last: StreamId, wanted: StreamId | NumberOrBigInt64 | undefined, nowMs: number): StreamId {
  if (last.isMax) abortCommand('ERR The stream has exhausted the last possible ID, unable to add more items');
  if (wanted === undefined) return nowMs > last.ms ? new StreamId(nowMs, 0) : (last.next() as StreamId);
  if (wanted === last.ms && last.sequence !== MAX_U64) return last.next() as StreamId;
  const id = typeof wanted === 'object' ? wanted : new StreamId(wanted, 0);
  return id.compare(last) > 0 ? id : abortCommand(NOT_ABOVE_LAST);
}

const xtrim: CommandTableRow = {
  name: 'xtrim',
  since: '5.0.0',
  summary: 'Removes the oldest entries of a stream.',
  complexity: 'O(log N); with DELREF or ACKED, per entry and group',
  syntax: `key ${TRIMMING} ${ENTRY_DELETION_POLICY_SYNTAX}`,
  writes: true,
  tips: ['nondeterministic_output'],
  keySpecs: [{ flags: ['RW', 'delete'] }],
  ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
    const trimming = new TrimOptions();
    for (let arg = 2; arg < call.args.count;) {
      const next = trimming.parse(call.args, arg);
      arg = next > arg ? next : abortCommand(SYNTAX_ERROR);
    }
    trimming.validate(true);
    const stream = openStream(call, 1);
    if (stream === undefined) return call.reply.integer(0);
    const { length } = stream;
    yield* trim(call, trimming, stream);
    call.reply.integer(length - stream.length);
  }),
};

const DELETIONS: ArgumentBatchingSpec<Stream> = {
  first: 2,
  width: 1,
  run(call, first, end, stream): number {
    let deleted = 0;
    // An invalid ID aborts the command, which drops its earlier changes.
    for (let arg = first; arg < end; arg += 1) if (stream.delete(parseIdArg(call.args, arg))) deleted += 1;
    return deleted;
  },
  finish(call, deleted): void {
    if (deleted > 0) notifyKeyspaceEvent(call, 'xdel', 1);
    call.reply.integer(deleted);
  },
};

const xdel: CommandTableRow = {
  name: 'xdel',
  since: '5.0.0',
  summary: 'Deletes entries of a stream by their IDs.',
  complexity: 'O(log N) per ID',
  syntax: 'key id ...',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'delete'] }],
  run(call): void {
    const stream = openStream(call, 1);
    if (stream === undefined) call.reply.integer(0);
    else runInArgumentBatches(call, DELETIONS, stream);
  },
};

const xsetid: CommandTableRow = {
  name: 'xsetid',
  since: '5.0.0',
  summary: 'Sets the last ID and the counters of a stream.',
  complexity: 'O(log N)',
  syntax: 'key last-id [ENTRIESADDED entries-added:integer] [MAXDELETEDID max-deleted-id]',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  run(call): void {
    const { args } = call;
    const id = parseIdArg(args, 2);
    let added: NumberOrBigInt64 | undefined;
    let maxDeleted = ZERO_ID;
    for (let arg = 3; arg < args.count; arg += 2) {
      if (arg + 1 === args.count) abortCommand(SYNTAX_ERROR);
      if (call.isWord(arg, 'entriesadded')) added = parseLongArg(args, arg + 1);
      else maxDeleted = call.isWord(arg, 'maxdeletedid') ? parseIdArg(args, arg + 1) : abortCommand(SYNTAX_ERROR);
      if (added !== undefined && added < 0) abortCommand('ERR entries_added must be positive');
      if (id.compare(maxDeleted) < 0) {
        abortCommand('ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id');
      }
    }
    const stream = openStream(call, 1) ?? abortCommand(NO_SUCH_KEY);
    if (id.compare(stream.maxDeletedId) < 0) {
      abortCommand('ERR The ID specified in XSETID is smaller than current max_deleted_entry_id');
    }
    if (stream.countThrough(id) < stream.length) {
      abortCommand('ERR The ID specified in XSETID is smaller than the target stream top item');
    }
    if (added !== undefined && added < stream.length) {
      abortCommand('ERR The entries_added specified in XSETID is smaller than the target stream length');
    }
    stream.setLast(id, added ?? stream.entriesAdded);
    if (!maxDeleted.isZero) stream.setMaxDeleted(maxDeleted);
    notifyKeyspaceEvent(call, 'xsetid', 1);
    call.reply.ok();
  },
};

export const XADD_COMMANDS: readonly CommandTableRow[] = [xadd, xdel, xsetid, xtrim];
