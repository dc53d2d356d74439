/** ZCARD, ZSCORE, ZMSCORE, ZRANK and ZREVRANK. */
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { SYNTAX_ERROR } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import { argBytes } from '../collection-access.ts';
import { wrongArity } from '../errors.ts';
import type { CommandTableRow } from '../table/row.ts';
import { lookUpSortedSet } from './access.ts';
import { replyScore } from './scores.ts';

const READS_MEMBERS: Partial<CommandTableRow> = {
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
};

const zcard: CommandTableRow = {
  name: 'zcard',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '1.2.0',
  summary: 'Returns the number of members of a sorted set.',
  syntax: 'key',
  run: (call) => call.reply.integer(lookUpSortedSet(call, 1)?.count ?? 0),
};

const zscore: CommandTableRow = {
  ...READS_MEMBERS,
  name: 'zscore',
  since: '1.2.0',
  summary: "Returns a member's score.",
  complexity: 'O(log N)',
  syntax: 'key member',
  run: (call) => replyScore(call.reply, lookUpSortedSet(call, 1)?.score(argBytes(call, 2))),
};

const SCORES: ArgumentBatchingSpec<SortedSet | undefined> = {
  first: 2,
  width: 1,
  run(call, first, end, set): number {
    for (let arg = first; arg < end; arg += 1) replyScore(call.reply, set?.score(argBytes(call, arg)));
    return end - first;
  },
};

const zmscore: CommandTableRow = {
  ...READS_MEMBERS,
  name: 'zmscore',
  since: '6.2.0',
  summary: 'Returns the scores of several members.',
  complexity: 'O(log N) for each member',
  syntax: 'key member ...',
  run(call): void {
    const set = lookUpSortedSet(call, 1);
    call.reply.array(call.args.count - 2);
    runInArgumentBatches(call, SCORES, set);
  },
};

function rankRow(name: string, isReverse: boolean): CommandTableRow {
  return {
    ...READS_MEMBERS,
    name,
    since: '2.0.0',
    summary: `Returns a member's rank, counted from the ${isReverse ? 'highest' : 'lowest'} score.`,
    complexity: 'O(log N)',
    syntax: 'key member [WITHSCORE]',
    run(call): void {
      const { args, reply } = call;
      const hasScore = args.count > 3;
      if (args.count > 4) return reply.error(wrongArity({ name }));
      if (hasScore && !call.isWord(3, 'withscore')) return reply.error(SYNTAX_ERROR);
      const set = lookUpSortedSet(call, 1);
      const rank = set?.rank(argBytes(call, 2));
      if (set === undefined || rank === undefined) return hasScore ? reply.nullArray() : reply.null();
      if (hasScore) reply.array(2);
      reply.integer(isReverse ? set.count - 1 - rank : rank);
      if (hasScore) replyScore(reply, set.score(argBytes(call, 2)));
    },
  };
}

export const ZSCORE_COMMANDS: readonly CommandTableRow[] = [
  zcard,
  zscore,
  zmscore,
  rankRow('zrank', false),
  rankRow('zrevrank', true),
];
