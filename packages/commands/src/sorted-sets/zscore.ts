/** ZCARD, ZSCORE, ZMSCORE, ZRANK and ZREVRANK. */
import { argSpan } from '../collection-access.ts';
import type { Row } from '../table/row.ts';
import { lookUpSortedSet } from './access.ts';
import { replyScore } from './scores.ts';

const READS_MEMBERS: Partial<Row> = { flags: ['readonly', 'fast'], keySpecs: [{ flags: ['RO', 'access'] }] };

const zcard: Row = {
  name: 'zcard',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '1.2.0',
  summary: 'Returns the number of members of a sorted set.',
  syntax: 'key',
  run: (call) => call.reply.integer(lookUpSortedSet(call, 1)?.count ?? 0),
};

const zscore: Row = {
  ...READS_MEMBERS,
  name: 'zscore',
  since: '1.2.0',
  summary: "Returns a member's score.",
  complexity: 'O(log N)',
  syntax: 'key member',
  run: (call) => replyScore(call.reply, lookUpSortedSet(call, 1)?.score(argSpan(call, 2))),
};

const zmscore: Row = {
  ...READS_MEMBERS,
  name: 'zmscore',
  since: '6.2.0',
  summary: 'Returns the scores of several members.',
  complexity: 'O(log N) for each member',
  syntax: 'key member ...',
  run(call): void {
    const { args, reply } = call;
    const set = lookUpSortedSet(call, 1);
    reply.array(args.count - 2);
    for (let arg = 2; arg < args.count; arg += 1) replyScore(reply, set?.score(argSpan(call, arg)));
  },
};

function rankRow(name: string, isReverse: boolean): Row {
  return {
    ...READS_MEMBERS,
    name,
    since: '2.0.0',
    summary: `Returns a member's rank, counted from the ${isReverse ? 'highest' : 'lowest'} score.`,
    complexity: 'O(log N)',
    syntax: 'key member',
    run(call): void {
      const set = lookUpSortedSet(call, 1);
      const rank = set?.rank(argSpan(call, 2));
      if (set === undefined || rank === undefined) call.reply.null();
      else call.reply.integer(isReverse ? set.count - 1 - rank : rank);
    },
  };
}

export const ZSCORE_ROWS: readonly Row[] = [zcard, zscore, zmscore, rankRow('zrank', false), rankRow('zrevrank', true)];
