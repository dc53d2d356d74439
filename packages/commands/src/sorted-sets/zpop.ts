/** ZPOPMIN, ZPOPMAX and ZMPOP, and their blocking forms. */
import { SORTED_SET } from '@torc/base/record/value-type';
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { SYNTAX_ERROR } from '../args.ts';
import { numKeysBlockingSpec, keyListBlockingSpec } from '../blocking-specs/standard-forms.ts';
import { parseTimeoutArg } from '../blocking-specs/timeout.ts';
import type { Call } from '../call.ts';
import { argBytes, deleteIfEmpty, replyWithBulkString } from '../collection-access.ts';
import { parseCountArg } from '../lists/list-args.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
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
const TAKES = ['RW', 'access', 'delete'];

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
    keySpecs: [{ flags: TAKES }],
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

function blockingPopRow(end: End): CommandTableRow {
  return {
    name: `bzpop${end}`,
    since: '5.0.0',
    summary: `Removes and returns the ${SCORES[end]} member of the first sorted set that has one, or waits for one.`,
    complexity: 'O(K + log N) for K keys',
    syntax: 'key ... timeout:double',
    writes: true,
    flags: ['blocking', 'fast'],
    keySpecs: [{ flags: TAKES, last: -2 }],
    blocking: keyListBlockingSpec(SORTED_SET),
    ...timeSlicedCommandHandler(function* (call) {
      const { args, reply } = call;
      parseTimeoutArg(args, args.count - 1);
      const pace = new YieldPacer();
      for (let arg = 1; arg < args.count - 1; arg += 1) {
        if (pace.shouldYield(0)) yield;
        const set = openSortedSet(call, arg);
        if (set === undefined) continue;
        reply.array(3);
        replyWithBulkString(reply, argBytes(call, arg));
        return popOne(call, arg, set, end, 'flat');
      }
      reply.nullArray();
    }),
  };
}

/** Runs ZMPOP or BZMPOP. `numkeysAt` is the index of the argument that counts the keys. */
function* popFromFirst(call: Call, numkeysAt: number, timeoutArg?: number): TimeSlicedSteps {
  const { args, reply } = call;
  const endArg = numkeysAt + 1 + parseCountArg(call, numkeysAt, 1, 'ERR numkeys should be greater than 0');
  const end = endArg < args.count ? ENDS.find((word) => call.isWord(endArg, word)) : undefined;
  if (end === undefined) return reply.error(SYNTAX_ERROR);
  const hasCount = endArg + 2 < args.count && call.isWord(endArg + 1, 'count');
  const count = hasCount ? parseCountArg(call, endArg + 2, 1, 'ERR count should be greater than 0') : 1;
  if (args.count !== endArg + (hasCount ? 3 : 1)) return reply.error(SYNTAX_ERROR);
  if (timeoutArg !== undefined) parseTimeoutArg(args, timeoutArg);
  const pace = new YieldPacer();
  for (let arg = numkeysAt + 1; arg < endArg; arg += 1) {
    if (pace.shouldYield(0)) yield;
    const set = openSortedSet(call, arg);
    if (set === undefined) continue;
    reply.array(2);
    replyWithBulkString(reply, argBytes(call, arg));
    return yield* popMany(call, arg, set, end, 'pairs', count);
  }
  reply.nullArray();
}

const zmpop: CommandTableRow = {
  name: 'zmpop',
  since: '7.0.0',
  summary: 'Removes and returns members from the first sorted set that has any.',
  complexity: 'O(K + M log N) for K keys and M members',
  syntax: 'numkeys:integer key ... <MIN | MAX> [COUNT count:integer]',
  writes: true,
  keySpecs: [{ flags: TAKES, countAt: 1 }],
  ...timeSlicedCommandHandler((call) => popFromFirst(call, 1)),
};

const bzmpop: CommandTableRow = {
  name: 'bzmpop',
  since: '7.0.0',
  summary: 'Removes and returns members from the first sorted set that has any, or waits for some.',
  complexity: 'O(K + M log N) for K keys and M members',
  syntax: 'timeout:double numkeys:integer key ... <MIN | MAX> [COUNT count:integer]',
  writes: true,
  flags: ['blocking'],
  keySpecs: [{ flags: TAKES, countAt: 2 }],
  blocking: numKeysBlockingSpec(SORTED_SET),
  ...timeSlicedCommandHandler((call) => popFromFirst(call, 2, 1)),
};

export const ZPOP_COMMANDS: readonly CommandTableRow[] = [
  ...ENDS.map(popRow),
  ...ENDS.map(blockingPopRow),
  zmpop,
  bzmpop,
];
