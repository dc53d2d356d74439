/** Counts or removes a range without visiting its members: ZCOUNT, ZLEXCOUNT and the ZREMRANGEBY commands. */
import type { CommandTableRow } from '../table/row.ts';
import { lookUpSortedSet, openSortedSet, removeMembersInRankRange } from './access.ts';
import { type RankScoreOrLexRange, parseRangeArgs, resolveRangeToRanks, ASCENDING_WITHOUT_LIMIT } from './ranges.ts';

const RANGES = {
  rank: { noun: 'ranks', syntax: 'key start:integer stop:integer' },
  score: { noun: 'scores', syntax: 'key min:double max:double' },
  lex: { noun: 'names', syntax: 'key min max' },
} as const;

function countRow(name: string, by: RankScoreOrLexRange['by'], since: string): CommandTableRow {
  return {
    name,
    flags: ['readonly', 'fast'],
    keySpecs: [{ flags: ['RO', 'access'] }],
    since,
    summary: `Counts the members in a range of ${RANGES[by].noun}.`,
    complexity: 'O(log N)',
    syntax: RANGES[by].syntax,
    run(call): void {
      const range = parseRangeArgs(call, 2, by);
      if (typeof range === 'string') return call.reply.error(range);
      const set = lookUpSortedSet(call, 1);
      call.reply.integer(set === undefined ? 0 : resolveRangeToRanks(set, range, ASCENDING_WITHOUT_LIMIT).count);
    },
  };
}

function removalRow(by: RankScoreOrLexRange['by'], since: string): CommandTableRow {
  const name = `zremrangeby${by}` as const;
  return {
    name,
    writes: true,
    keySpecs: [{ flags: ['RW', 'delete'] }],
    since,
    summary: `Removes the members in a range of ${RANGES[by].noun}.`,
    complexity: 'O(log N) for each member; a large range is freed in the background',
    syntax: RANGES[by].syntax,
    run(call): void {
      const range = parseRangeArgs(call, 2, by);
      if (typeof range === 'string') return call.reply.error(range);
      const set = openSortedSet(call, 1);
      if (set === undefined) return call.reply.integer(0);
      const ranks = resolveRangeToRanks(set, range, ASCENDING_WITHOUT_LIMIT);
      if (ranks.count > 0) removeMembersInRankRange(call, 1, name, set, ranks);
      call.reply.integer(ranks.count);
    },
  };
}

export const ZCOUNT_COMMANDS: readonly CommandTableRow[] = [
  countRow('zcount', 'score', '2.0.0'),
  countRow('zlexcount', 'lex', '2.8.9'),
  removalRow('rank', '2.0.0'),
  removalRow('score', '1.2.0'),
  removalRow('lex', '2.8.9'),
];
