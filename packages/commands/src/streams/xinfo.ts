/** XINFO: describes a stream, its groups and their consumers. */
import { entryIdAt, type Stream } from '@torc/collections/types/stream';
import { type Consumer, StreamGroup } from '@torc/collections/types/stream-group';
import type { NumberOrBigInt64 } from '@torc/collections/types/stream-id';
import { ConsumerGroupLag } from '@torc/collections/types/consumer-group-lag';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';
import { replyWithBulkString } from '../collection-access.ts';
import { subcommandSyntaxError, abortCommand } from '../errors.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { ContainerCommandRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { lookUpStream, NO_SUCH_KEY, requireConsumerGroupOfSubcommand } from './stream-access.ts';
import { replyEntries, replyEntry, replyId } from './stream-reply.ts';
import { visitPendingEntries } from './xpending.ts';

const DEFAULT_FULL_COUNT = 10;
/** There is no radix tree, but clients expect its sizes. They are those of a tree with this many entries per key. */
const ENTRIES_PER_RADIX_KEY = 100;

export const xinfo: ContainerCommandRow = {
  name: 'xinfo',
  since: '5.0.0',
  helpSince: '5.0.0',
  summary: 'Describes a stream and its consumer groups.',
  shared: { flags: ['readonly'], keySpecs: [{ flags: ['RO', 'access'], first: 2 }] },
  subcommands: {
    consumers: {
      summary: 'Lists the consumers of a group.',
      complexity: 'O(log N) per consumer',
      syntax: 'key group',
      tips: ['nondeterministic_output'],
      ...timeSlicedCommandHandler(listConsumers),
    },
    groups: {
      summary: 'Lists the groups of a stream.',
      complexity: 'O(log N) per group',
      syntax: 'key',
      ...timeSlicedCommandHandler(listGroups),
    },
    stream: {
      summary: 'Describes a stream. FULL adds entries, groups, consumers and pending entries.',
      complexity: 'O(log N) per item of the reply',
      syntax: 'key [FULL [COUNT count:integer]]',
      ...timeSlicedCommandHandler(describeStream),
    },
  },
};

function requireStream(call: Call): Stream {
  return lookUpStream(call, 2) ?? abortCommand(NO_SUCH_KEY);
}

/** Writes the name of a field. The caller writes its value. */
function field(reply: ReplyBuffer, name: string): ReplyBuffer {
  reply.byteString(name);
  return reply;
}

function* listConsumers(call: Call): TimeSlicedSteps {
  const { reply } = call;
  const group = requireConsumerGroupOfSubcommand(call, requireStream(call));
  const { first, count } = group.consumers();
  const nowMs = call.node.wallMs();
  reply.array(count);
  for (let rank = first; rank < first + count; rank += 1) {
    const consumer = group.consumerAt(rank);
    reply.map(3);
    replyWithBulkString(field(reply, 'name'), consumer.name);
    field(reply, 'pending').integer(group.pendingRanks(consumer).count);
    field(reply, 'idle').integer(Math.max(0, nowMs - consumer.seenAtMs));
    yield;
  }
}

function* listGroups(call: Call): TimeSlicedSteps {
  const { reply } = call;
  const stream = requireStream(call);
  const progress = new ConsumerGroupLag(stream);
  const count = StreamGroup.count(stream);
  reply.array(count);
  for (let rank = 0; rank < count; rank += 1) {
    const group = StreamGroup.at(stream, rank);
    reply.map(6);
    replyWithBulkString(field(reply, 'name'), group.name);
    field(reply, 'consumers').integer(group.consumers().count);
    field(reply, 'pending').integer(group.pendingRanks().count);
    writeProgress(reply, group, progress);
    yield;
  }
}

function writeProgress(reply: ReplyBuffer, group: StreamGroup, progress: ConsumerGroupLag): void {
  replyId(field(reply, 'last-delivered-id'), group.lastDeliveredId);
  writeIfKnown(field(reply, 'entries-read'), group.entriesRead);
  writeIfKnown(field(reply, 'lag'), progress.lag(group));
}

function writeIfKnown(reply: ReplyBuffer, value: NumberOrBigInt64 | undefined): void {
  if (value === undefined) reply.null();
  else reply.int64(value);
}

function* describeStream(call: Call): TimeSlicedSteps {
  const { reply } = call;
  const stream = requireStream(call);
  const limit = fullLimit(call);
  const { length } = stream;
  const radixKeys = Math.ceil(length / ENTRIES_PER_RADIX_KEY);
  reply.map(limit === undefined ? 10 : 9);
  field(reply, 'length').integer(length);
  field(reply, 'radix-tree-keys').integer(radixKeys);
  field(reply, 'radix-tree-nodes').integer(radixKeys + 1);
  replyId(field(reply, 'last-generated-id'), stream.lastId);
  replyId(field(reply, 'max-deleted-entry-id'), stream.maxDeletedId);
  field(reply, 'entries-added').int64(stream.entriesAdded);
  replyId(field(reply, 'recorded-first-entry-id'), stream.firstId);
  const groupCount = StreamGroup.count(stream);
  if (limit === undefined) {
    field(reply, 'groups').integer(groupCount);
    writeEntryAt(field(reply, 'first-entry'), stream, 0);
    return writeEntryAt(field(reply, 'last-entry'), stream, length - 1);
  }
  yield* replyEntries(field(reply, 'entries'), stream, 0, Math.min(length, limit));
  field(reply, 'groups').array(groupCount);
  const progress = new ConsumerGroupLag(stream);
  for (let rank = 0; rank < groupCount; rank += 1)
    yield* writeGroup(reply, StreamGroup.at(stream, rank), progress, limit);
}

/** Returns the maximum length of each list of entries, or `undefined` without FULL. */
function fullLimit(call: Call): number | undefined {
  const { args } = call;
  if (args.count === 3) return undefined;
  const isValid = call.isWord(3, 'full') && (args.count === 4 || (args.count === 6 && call.isWord(4, 'count')));
  if (!isValid) abortCommand(subcommandSyntaxError(args, 'XINFO'));
  const count = args.count === 6 ? parseSafeIntegerArg(args, 5) : -1;
  if (count === 0) return Infinity;
  return count < 0 ? DEFAULT_FULL_COUNT : count;
}

function writeEntryAt(reply: ReplyBuffer, stream: Stream, rank: number): void {
  if (stream.length === 0) return reply.null();
  const cursor = stream.cursorAt(rank);
  replyEntry(reply, entryIdAt(cursor), cursor.value());
}

function* writeGroup(
  reply: ReplyBuffer,
  group: StreamGroup,
  progress: ConsumerGroupLag,
  limit: number,
): TimeSlicedSteps {
  reply.map(7);
  replyWithBulkString(field(reply, 'name'), group.name);
  writeProgress(reply, group, progress);
  yield* writePending(reply, group, undefined, limit);
  const { first, count } = group.consumers();
  field(reply, 'consumers').array(count);
  for (let rank = first; rank < first + count; rank += 1) {
    const consumer = group.consumerAt(rank);
    reply.map(4);
    replyWithBulkString(field(reply, 'name'), consumer.name);
    field(reply, 'seen-time').integer(consumer.seenAtMs);
    yield* writePending(reply, group, consumer, limit);
  }
}

/** Writes the two fields on the pending entries of a group, or of one of its consumers. */
function* writePending(
  reply: ReplyBuffer,
  group: StreamGroup,
  consumer: Consumer | undefined,
  limit: number,
): TimeSlicedSteps {
  const { first, count } = group.pendingRanks(consumer);
  const listed = Math.min(count, limit);
  field(reply, 'pel-count').integer(count);
  field(reply, 'pending').array(listed);
  yield* visitPendingEntries(group, { first, count: listed }, (pending) => {
    reply.array(consumer === undefined ? 4 : 3);
    replyId(reply, pending.id);
    if (consumer === undefined) replyWithBulkString(reply, group.ownerName(pending));
    reply.integer(pending.deliveredAtMs);
    reply.int64(pending.deliveries);
    return true;
  });
  yield;
}
