/** ZPOPMIN, ZPOPMAX and ZMPOP, and their blocking forms. */
import { SORTED_SET } from '@torc/base/record/value-type';
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { deleteIfEmpty } from '../collection-access.ts';
import { blockingPopTraits, multiPopTraits, POPPED_KEY_FLAGS, type PopSpec } from '../multi-key-pops.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseCountArg } from '../values/number-args.ts';
import { openSortedSet, removeMembersInRankRange } from './access.ts';
import {
  cursorOverRanks,
  type MemberScoreLayout,
  memberScoreLayoutOf,
  replyMember,
  replyMembers,
  writeMemberArrayHeader,
} from './member-replies.ts';

type End = 'min' | 'max';

const ENDS: readonly End[] = ['min', 'max'];
const EVENTS = { min: 'zpopmin', max: 'zpopmax' } as const;
const SCORES = { min: 'lowest', max: 'highest' } as const;

function popOne(call: Call, arg: number, set: SortedSet, end: End, layout: MemberScoreLayout): void {
  const { member, score } = set.at(end === 'min' ? 0 : set.count - 1);
  replyMember(call.reply, layout, member, score);
  set.removeCurrent();
  notifyKeyspaceEvent(call, EVENTS[end], arg);
  deleteIfEmpty(call, arg, set.collection);
}

function* popMany(
  call: Call,
  arg: number,
  set: SortedSet,
  end: End,
  layout: MemberScoreLayout,
  maxCount: number,
): TimeSlicedSteps {
  const count = Math.min(maxCount, set.count);
  if (count === 1) {
    writeMemberArrayHeader(call.reply, layout, 1);
    return popOne(call, arg, set, end, layout);
  }
  const ranks = { first: end === 'min' ? 0 : set.count - count, count };
  yield* replyMembers(call.reply, layout, cursorOverRanks(set, ranks, end === 'max'), count);
  if (count > 0) removeMembersInRankRange(call, arg, EVENTS[end], set, ranks);
}

function popRow(end: End): CommandTableRow {
  return {
    name: `zpop${end}`,
    since: '5.0.0',
    summary: `Removes and returns the members with the ${SCORES[end]} scores.`,
    complexity: 'O(log N) for each member',
    syntax: 'key [count:integer]',
    writes: true,
    flags: ['fast'],
    keySpecs: [{ flags: POPPED_KEY_FLAGS }],
    ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
      const { args, reply } = call;
      if (args.count > 3) return reply.error(SYNTAX_ERROR);
      const hasCount = args.count === 3;
      const count = hasCount ? parseCountArg(call, 2, 0, 'ERR value is out of range, must be positive') : 1;
      const set = openSortedSet(call, 1);
      if (set === undefined) return reply.array(0);
      yield* popMany(call, 1, set, end, hasCount ? memberScoreLayoutOf(reply, true) : 'flat', count);
    }),
  };
}

const SORTED_SET_POPS: PopSpec<SortedSet, End> = {
  type: SORTED_SET,
  ends: ENDS,
  width: 2,
  open: openSortedSet,
  popOne: (call, arg, set, end) => popOne(call, arg, set, end, 'flat'),
  popMany: (call, arg, set, end, maxCount) => popMany(call, arg, set, end, 'pairs', maxCount),
};

function blockingPopRow(end: End): CommandTableRow {
  return {
    name: `bzpop${end}`,
    since: '5.0.0',
    summary: `Removes and returns the ${SCORES[end]} member of the first sorted set that has one, or waits for one.`,
    flags: ['blocking', 'fast'],
    ...blockingPopTraits(SORTED_SET_POPS, end),
  };
}

const zmpop: CommandTableRow = {
  name: 'zmpop',
  since: '7.0.0',
  summary: 'Removes and returns members from the first sorted set that has any.',
  complexity: 'O(K + M log N) for K keys and M members',
  ...multiPopTraits(SORTED_SET_POPS, false),
};

const bzmpop: CommandTableRow = {
  ...zmpop,
  name: 'bzmpop',
  summary: 'Removes and returns members from the first sorted set that has any, or waits for some.',
  ...multiPopTraits(SORTED_SET_POPS, true),
};

export const ZPOP_COMMANDS: readonly CommandTableRow[] = [
  ...ENDS.map(popRow),
  ...ENDS.map(blockingPopRow),
  zmpop,
  bzmpop,
];
