/** XPENDING: lists the entries that a group has delivered, and that have not been acknowledged. */
import { entryIdAt } from '@torc/collections/types/stream';
import type {
  PendingStreamEntry,
  ConsumerOrPendingEntryRankRange,
  StreamGroup,
} from '@torc/collections/types/stream-group';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes, replyWithBulkString } from '../collection-access.ts';
import { prependReplyHeader } from '../collection-reads/prepend-reply-header.ts';
import { abortCommand } from '../errors.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { requireGroup } from './stream-access.ts';
import { parseEndIdArg, parseStartIdArg } from './stream-args.ts';
import { replyId } from './stream-reply.ts';

export const xpending: CommandTableRow = {
  name: 'xpending',
  since: '5.0.0',
  summary: 'Returns a summary or a range of the pending entries of a group.',
  complexity: 'O(log N) per consumer or entry',
  syntax: 'key group [[IDLE min-idle-time:integer] start end count:integer [consumer]]',
  flags: ['readonly'],
  tips: ['nondeterministic_output'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  ...timeSlicedCommandHandler((call) => (call.args.count === 3 ? summarize(call) : list(call))),
};

/** Visits the pending entries with these ranks, until `visit` returns false. */
export function* visitPendingEntries(
  group: StreamGroup,
  { first, count }: ConsumerOrPendingEntryRankRange,
  visit: (pending: PendingStreamEntry) => boolean,
): TimeSlicedSteps {
  const cursor = group.cursorAt(first);
  for (let done = 1; done <= count && visit(group.pendingAt(cursor)); done += 1) {
    cursor.next();
    if (done % ENTRIES_PER_YIELD === 0) yield;
  }
}

function* summarize(call: Call): TimeSlicedSteps {
  const { reply } = call;
  const group = requireGroup(call);
  const { first, count } = group.pendingRanks();
  reply.array(4);
  reply.integer(count);
  if (count === 0) {
    reply.null();
    reply.null();
    return reply.nullArray();
  }
  replyId(reply, entryIdAt(group.cursorAt(first)));
  replyId(reply, entryIdAt(group.cursorAt(first + count - 1)));
  const consumers = group.consumers();
  const listAt = reply.end;
  let listed = 0;
  for (let index = 0; index < consumers.count; index += 1) {
    const consumer = group.consumerAt(consumers.first + index);
    const own = group.pendingRanks(consumer).count;
    if (own > 0) {
      listed += 1;
      reply.array(2);
      replyWithBulkString(reply, consumer.name);
      reply.text(String(own));
    }
    yield;
  }
  prependReplyHeader(call, () => reply.array(listed), listAt);
}

function* list(call: Call): TimeSlicedSteps {
  const { args, reply } = call;
  if (args.count < 6 || args.count > 9) abortCommand(SYNTAX_ERROR);
  const hasIdle = call.isWord(3, 'idle');
  const minIdleMs = hasIdle ? parseSafeIntegerArg(args, 4) : 0;
  const at = hasIdle ? 5 : 3;
  if (at + 2 >= args.count) abortCommand(SYNTAX_ERROR);
  const limit = parseSafeIntegerArg(args, at + 2);
  const [start, end] = [parseStartIdArg(args, at), parseEndIdArg(args, at + 1)];
  const group = requireGroup(call);
  const hasConsumer = at + 3 < args.count;
  const consumer = hasConsumer ? group.consumer(argBytes(call, at + 3)) : undefined;
  if (limit <= 0 || (hasConsumer && consumer === undefined)) return reply.array(0);
  const nowMs = call.node.wallMs();
  const listAt = reply.end;
  let listed = 0;
  yield* visitPendingEntries(group, group.pendingRanks(consumer, start, end), (pending) => {
    const idleMs = Math.max(0, nowMs - pending.deliveredAtMs);
    if (idleMs < minIdleMs) return true;
    reply.array(4);
    replyId(reply, pending.id);
    replyWithBulkString(reply, consumer?.name ?? group.ownerName(pending));
    reply.integer(idleMs);
    reply.int64(pending.deliveries);
    listed += 1;
    return listed < limit;
  });
  prependReplyHeader(call, () => reply.array(listed), listAt);
}
