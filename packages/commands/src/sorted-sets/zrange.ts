/** ZRANGE, its older forms such as ZREVRANGEBYSCORE, and ZRANGESTORE. */
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { lookUpSortedSet, storeSortedSet } from './access.ts';
import { cursorOverRanks, memberScoreLayoutOf, replyMembers } from './member-replies.ts';
import { type RankScoreOrLexRange, parseRangeArgs, resolveRangeToRanks, type RangeOrderAndLimit } from './ranges.ts';

/** The settings that a command's name implies. If one is `undefined`, an option may choose it. */
interface Form {
  readonly by: RankScoreOrLexRange['by'] | undefined;
  readonly isReverse: boolean | undefined;
  readonly isStore: boolean;
}

interface Query extends RangeOrderAndLimit {
  readonly range: RankScoreOrLexRange;
  readonly withScores: boolean;
}

/** A string result is the error reply. */
function parseQuery(call: Call, form: Form): Query | string {
  const { count } = call.args;
  const rangeArg = form.isStore ? 3 : 2;
  let { by, isReverse } = form;
  let withScores = false;
  let offset = 0;
  let limit = -1;
  for (let arg = rangeArg + 2; arg < count; arg += 1) {
    if (!form.isStore && call.isWord(arg, 'withscores')) withScores = true;
    else if (isReverse === undefined && call.isWord(arg, 'rev')) isReverse = true;
    else if (by === undefined && call.isWord(arg, 'byscore')) by = 'score';
    else if (by === undefined && call.isWord(arg, 'bylex')) by = 'lex';
    else if (arg + 2 < count && call.isWord(arg, 'limit')) {
      const askedOffset = call.int64(arg + 1);
      const askedLimit = call.int64(arg + 2);
      if (askedOffset === undefined || askedLimit === undefined) return NOT_AN_INTEGER;
      offset = clampToSafeInteger(askedOffset);
      limit = clampToSafeInteger(askedLimit);
      arg += 2;
    } else return SYNTAX_ERROR;
  }
  by ??= 'rank';
  isReverse ??= false;
  if (by === 'rank' && limit !== -1) {
    return `${SYNTAX_ERROR}, LIMIT is only supported in combination with either BYSCORE or BYLEX`;
  }
  if (by === 'lex' && withScores) return `${SYNTAX_ERROR}, WITHSCORES not supported in combination with BYLEX`;
  const range = parseRangeArgs(call, rangeArg, by, isReverse);
  return typeof range === 'string' ? range : { range, withScores, isReverse, offset, limit };
}

function reading(
  by?: RankScoreOrLexRange['by'],
  isReverse?: boolean,
): Pick<CommandTableRow, 'flags' | 'keySpecs' | 'complexity' | 'run'> {
  const form = { by, isReverse, isStore: false };
  return {
    flags: ['readonly'],
    keySpecs: [{ flags: ['RO', 'access'] }],
    complexity: 'O(log N + M) for M returned members',
    ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
      const { reply } = call;
      const query = parseQuery(call, form);
      if (typeof query === 'string') return reply.error(query);
      const set = lookUpSortedSet(call, 1);
      if (set === undefined) return reply.array(0);
      const ranks = resolveRangeToRanks(set, query.range, query);
      yield* replyMembers(
        reply,
        memberScoreLayoutOf(reply, query.withScores),
        cursorOverRanks(set, ranks, query.isReverse),
        ranks.count,
      );
    }),
  };
}

const LIMIT = '[LIMIT {offset:integer count:integer}]';

const zrangestore: CommandTableRow = {
  name: 'zrangestore',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'] }, { flags: ['RO', 'access'], first: 2 }],
  since: '6.2.0',
  summary: 'Stores a range of a sorted set in another key.',
  complexity: 'O(log N + M log M) for M stored members',
  syntax: `dst:key src:key min max [BYSCORE | BYLEX] [REV] ${LIMIT}`,
  ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
    const query = parseQuery(call, { by: undefined, isReverse: undefined, isStore: true });
    if (typeof query === 'string') return call.reply.error(query);
    const source = lookUpSortedSet(call, 2);
    yield* storeSortedSet(call, 1, 'zrangestore', (result) => copyRange(source, query, result));
  }),
};

function* copyRange(source: SortedSet | undefined, query: Query, result: SortedSet): TimeSlicedSteps {
  if (source === undefined) return;
  const { first, count } = resolveRangeToRanks(source, query.range, query);
  const pace = new YieldPacer();
  const members = source.from(first);
  for (let left = count; left > 0 && members.next(); left -= 1) {
    const { member, score } = members;
    result.queueNew(member, score);
    if (pace.shouldYield(member.length)) yield;
  }
}

export const ZRANGE_COMMANDS: readonly CommandTableRow[] = [
  {
    name: 'zrange',
    since: '1.2.0',
    summary: 'Returns the members in a range of ranks, scores or names.',
    syntax: `key start stop [BYSCORE | BYLEX] [REV] ${LIMIT} [WITHSCORES]`,
    ...reading(),
  },
  {
    name: 'zrevrange',
    since: '1.2.0',
    summary: 'Returns the members in a range of ranks, counted from the highest score.',
    syntax: 'key start:integer stop:integer [WITHSCORES]',
    ...reading('rank', true),
  },
  {
    name: 'zrangebyscore',
    since: '1.0.5',
    summary: 'Returns the members in a range of scores.',
    syntax: `key min:double max:double [WITHSCORES] ${LIMIT}`,
    ...reading('score', false),
  },
  {
    name: 'zrevrangebyscore',
    since: '2.2.0',
    summary: 'Returns the members in a range of scores, highest first.',
    syntax: `key max:double min:double [WITHSCORES] ${LIMIT}`,
    ...reading('score', true),
  },
  {
    name: 'zrangebylex',
    since: '2.8.9',
    summary: 'Returns the members in a range of names, if all scores are equal.',
    syntax: `key min max ${LIMIT}`,
    ...reading('lex', false),
  },
  {
    name: 'zrevrangebylex',
    since: '2.8.9',
    summary: 'Returns the members in a range of names, last first, if all scores are equal.',
    syntax: `key max min ${LIMIT}`,
    ...reading('lex', true),
  },
  zrangestore,
];
