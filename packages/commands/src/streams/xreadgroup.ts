/** XREADGROUP and XACK: deliver entries to the consumers of a group, and acknowledge them. */
import { STREAM } from '@torc/base/record/value-type';
import { entryIdAt } from '@torc/collections/types/stream';
import type { Consumer, ConsumerOrPendingEntryRankRange, StreamGroup } from '@torc/collections/types/stream-group';
import { addInteger64, type StreamId } from '@torc/collections/types/stream-id';
import { ConsumerGroupLag } from '@torc/collections/types/consumer-group-lag';
import { argText } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import { readKey } from '../key-access.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { streamReadBlockingSpec, maxEntriesPerStreamOf } from './read-blocking.ts';
import { parseReadOptions, type XreadOptions, streamKeys } from './read-options.ts';
import { XreadReplyWriter } from './xread-reply-writer.ts';
import { findGroup, lookUpStream, noGroupError, openStream, createConsumerOrMarkSeen } from './stream-access.ts';
import { parseIdArg, argEqualsChar } from './stream-args.ts';
import { replyEntry } from './stream-reply.ts';

interface Source {
  readonly group: StreamGroup;
  /** The ID after which the consumer's pending entries are read. Undefined for new entries. */
  readonly after: StreamId | undefined;
}

const xreadgroup: CommandTableRow = {
  name: 'xreadgroup',
  since: '5.0.0',
  summary: 'Delivers new or pending entries to a consumer of a group. With BLOCK, waits for a new one.',
  complexity: 'O(log N) per entry',
  syntax: 'GROUP {group consumer} [COUNT count:integer] [BLOCK milliseconds:integer] [NOACK] STREAMS {key ... id ...}',
  writes: true,
  flags: ['blocking'],
  keySpecs: [{ flags: ['RO', 'access'], keyword: 'STREAMS', first: 4, last: -1, limit: 2, find: streamKeys }],
  blocking: { ...streamReadBlockingSpec(true), isReady },
  ...timeSlicedCommandHandler(read),
};

function* read(call: Call): TimeSlicedSteps {
  const options = parseReadOptions(call.args, true);
  const pace = new YieldPacer();
  const sources = yield* openSources(call, options, pace);
  const limit = maxEntriesPerStreamOf(call, options);
  const reply = new XreadReplyWriter(call, sources.length);
  for (const [index, { group, after }] of sources.entries()) {
    if (pace.shouldYield(0)) yield;
    const { length } = group.stream;
    const first = after === undefined ? group.stream.countThrough(group.lastDeliveredId) : 0;
    const isEmpty = after === undefined && first === length;
    const keyArg = options.firstKey + index;
    const consumer = createConsumerOrMarkSeen(call, group, keyArg, options.groupArg + 1, isEmpty);
    if (isEmpty) continue;
    reply.addKey(keyArg);
    if (after !== undefined) yield* redeliver(call, group, consumer, after, limit, pace);
    else {
      const owner = options.needsAck ? consumer : undefined;
      yield* deliver(call, group, owner, { first, count: Math.min(length - first, limit) }, pace);
    }
  }
  reply.finish();
}

/** Validates all keys and IDs. A key that is named twice is opened once. */
function* openSources(
  call: Call,
  { firstKey, keyCount, groupArg }: XreadOptions,
  pace: YieldPacer,
): TimeSlicedSteps<Source[]> {
  const { args } = call;
  const opened = keyCount > 1 ? new Map<string, StreamGroup>() : undefined;
  const sources: Source[] = [];
  for (let arg = firstKey; arg < firstKey + keyCount; arg += 1) {
    const name = opened === undefined ? '' : argText(args, arg);
    const group = opened?.get(name) ?? openGroup(call, arg, groupArg);
    opened?.set(name, group);
    const idAtArg = arg + keyCount;
    for (const symbol of '$+') if (argEqualsChar(args, idAtArg, symbol)) abortCommand(meaningless(symbol));
    sources.push({ group, after: argEqualsChar(args, idAtArg, '>') ? undefined : parseIdArg(args, idAtArg) });
    if (pace.shouldYield(0)) yield;
  }
  return sources;
}

function meaningless(symbol: string): string {
  return `ERR The ${symbol} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The ${symbol} ID would just return an empty result set.`;
}

function openGroup(call: Call, keyArg: number, groupArg: number): StreamGroup {
  if (!call.origin.isWoken) {
    const group = findGroup(call, lookUpStream(call, keyArg), groupArg);
    return group ?? abortCommand(`${noGroupError(call, keyArg, groupArg)} in XREADGROUP with GROUP option`);
  }
  if (!readKey(call, keyArg) || call.view.type !== STREAM) abortCommand('UNBLOCKED the stream key no longer exists');
  const group = findGroup(call, openStream(call, keyArg), groupArg);
  return group ?? abortCommand('NOGROUP the consumer group this client was blocked on no longer exists');
}

/** Writes the entries with these ranks, and makes them pending for `owner` if there is one. */
function* deliver(
  call: Call,
  group: StreamGroup,
  owner: Consumer | undefined,
  { first, count }: ConsumerOrPendingEntryRankRange,
  pace: YieldPacer,
): TimeSlicedSteps {
  const { reply } = call;
  const progress = new ConsumerGroupLag(group.stream);
  const deliveredAtMs = call.node.wallMs();
  reply.array(count);
  let cursor = group.stream.cursorAt(first);
  for (let done = 1; done <= count; done += 1) {
    const id = entryIdAt(cursor);
    const entry = cursor.value();
    replyEntry(reply, id, entry);
    group.entriesRead = progress.afterReading(id, group);
    group.lastDeliveredId = id;
    if (owner !== undefined) group.setPending({ id, owner: owner.number, deliveredAtMs, deliveries: 1 });
    if (pace.shouldYield(entry.length)) {
      yield;
      cursor = group.stream.cursorAt(first + done);
    } else if (done < count) cursor.next();
  }
  group.save();
}

/** Writes the consumer's pending entries with IDs above `after`. */
function* redeliver(
  { node, reply }: Call,
  group: StreamGroup,
  consumer: Consumer,
  after: StreamId,
  limit: number,
  pace: YieldPacer,
): TimeSlicedSteps {
  const from = after.next();
  if (from === undefined) return reply.array(0);
  const ranks = group.pendingRanks(consumer, from);
  const count = Math.min(ranks.count, limit);
  const deliveredAtMs = node.wallMs();
  reply.array(count);
  for (let done = 1; done <= count; done += 1) {
    const { id, owner, deliveries } = group.pendingAt(group.cursorAt(ranks.first + done - 1));
    const entry = group.stream.get(id);
    replyEntry(reply, id, entry);
    if (entry !== undefined) group.setPending({ id, owner, deliveredAtMs, deliveries: addInteger64(deliveries, 1) });
    if (pace.shouldYield(entry?.length ?? 0)) yield;
  }
}

function isReady(call: Call, arg: number): boolean {
  const group = findGroup(call, openStream(call, arg), parseReadOptions(call.args, true).groupArg);
  return group === undefined || group.stream.countThrough(group.lastDeliveredId) < group.stream.length;
}

const ACKNOWLEDGEMENTS: ArgumentBatchingSpec<StreamGroup> = {
  first: 3,
  width: 1,
  run(call, first, end, group): number {
    let removed = 0;
    // An invalid ID aborts the command, which drops its earlier changes.
    for (let arg = first; arg < end; arg += 1) if (group.removePending(parseIdArg(call.args, arg))) removed += 1;
    return removed;
  },
  finish(call, removed): void {
    call.reply.integer(removed);
  },
};

const xack: CommandTableRow = {
  name: 'xack',
  since: '5.0.0',
  summary: 'Removes entries from the pending entries of a group.',
  complexity: 'O(log N) per ID',
  syntax: 'key group id ...',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  run(call): void {
    const group = findGroup(call, lookUpStream(call, 1), 2);
    if (group === undefined) call.reply.integer(0);
    else runInArgumentBatches(call, ACKNOWLEDGEMENTS, group);
  },
};

export const XREADGROUP_COMMANDS: readonly CommandTableRow[] = [xack, xreadgroup];
