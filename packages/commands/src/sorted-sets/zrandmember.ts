/** ZRANDMEMBER. */
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { replyWithBulkString } from '../collection-access.ts';
import { parseRandomCountArg, replyRandomEntry, replyRandomEntries } from '../collection-reads/random-entries.ts';
import { UnexpiredEntries } from '../collection-reads/unexpired-entries.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger, INT64_MAX } from '../values/int64.ts';
import { lookUpSortedSet } from './access.ts';
import { memberScoreLayoutOf, replyMember } from './member-replies.ts';

function* pickMember(call: Call): TimeSlicedSteps {
  const set = lookUpSortedSet(call, 1);
  if (set === undefined) return call.reply.null();
  yield* replyRandomEntry(call, new UnexpiredEntries(set), () => replyWithBulkString(call.reply, set.current().member));
}

function* pickMembers(call: Call): TimeSlicedSteps {
  const { args, reply } = call;
  const count = parseRandomCountArg(call, 2);
  const withScores = args.count > 3;
  if (args.count > 4 || (withScores && !call.isWord(3, 'withscores'))) return reply.error(SYNTAX_ERROR);
  const isHuge = count > INT64_MAX / 2n || count < -INT64_MAX / 2n;
  if (withScores && isHuge) return reply.error('ERR value is out of range');
  const set = lookUpSortedSet(call, 1);
  if (set === undefined) return reply.array(0);
  const layout = memberScoreLayoutOf(reply, withScores);
  yield* replyRandomEntries(
    call,
    new UnexpiredEntries(set),
    clampToSafeInteger(count),
    layout === 'flat' ? 2 : 1,
    () => {
      const { member, score } = set.current();
      replyMember(reply, layout, member, score);
    },
  );
}

export const zrandmember: CommandTableRow = {
  name: 'zrandmember',
  since: '6.2.0',
  summary: 'Returns random members of a sorted set. With a negative count, they may repeat.',
  complexity: 'O(log N) for each member',
  syntax: 'key [count:integer [WITHSCORES]]',
  flags: ['readonly'],
  tips: ['nondeterministic_output'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  ...timeSlicedCommandHandler((call) => (call.args.count === 2 ? pickMember(call) : pickMembers(call))),
};
