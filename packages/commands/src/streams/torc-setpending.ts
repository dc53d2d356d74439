/**
 * TORC.SETPENDING: restores pending entries for `torc import`. XCLAIM cannot, because it ignores an entry whose message
 * has been trimmed or deleted.
 */
import { ConsumerGroupLag } from '@torc/collections/types/consumer-group-lag';
import { SYNTAX_ERROR } from '../args.ts';
import { abortCommand } from '../errors.ts';
import { timeSlicedCommandHandler } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import { type CommandTableRow, OK_REPLY } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { createConsumerOrMarkSeen, requireGroup } from './stream-access.ts';
import { parseIdArg, parseLongArg } from './stream-args.ts';

const ARGS_PER_ENTRY = 3;

export const torcSetPending: CommandTableRow = {
  name: 'torc.setpending',
  isInternal: true,
  since: '0.3.0',
  summary:
    'Makes entries pending for a consumer, even if the stream no longer has them, for `torc import`. With READ, the group also advances to each entry beyond its last delivered ID, and counts it as read.',
  complexity: 'O(log N) per ID',
  syntax: 'key group consumer [READ] {id unix-time-milliseconds:unix-time deliveries:integer} ...',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  replyIfChanged: OK_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const { args } = call;
    const isRead = call.isWord(4, 'read');
    const first = isRead ? 5 : 4;
    if ((args.count - first) % ARGS_PER_ENTRY !== 0) abortCommand(SYNTAX_ERROR);
    const group = requireGroup(call);
    const owner = createConsumerOrMarkSeen(call, group, 1, 3, false).number;
    const progress = new ConsumerGroupLag(group.stream);
    // An invalid argument aborts the command, which drops its earlier changes.
    for (let arg = first, count = 1; arg < args.count; arg += ARGS_PER_ENTRY, count += 1) {
      const id = parseIdArg(args, arg);
      const deliveredAtMs = parseSafeIntegerArg(args, arg + 1);
      const deliveries = parseLongArg(args, arg + 2);
      if (deliveredAtMs < 0 || deliveries < 0) abortCommand('ERR the time and the number of deliveries must be >= 0');
      group.setPending({ id, owner, deliveredAtMs, deliveries });
      if (isRead && id.compare(group.lastDeliveredId) > 0) {
        group.entriesRead = progress.afterReading(id, group);
        group.lastDeliveredId = id;
      }
      if (count % ENTRIES_PER_YIELD === 0) yield;
    }
    if (isRead) group.save();
    call.reply.ok();
  }),
};
