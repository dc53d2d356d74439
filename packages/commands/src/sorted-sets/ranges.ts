/** Parses ranges of ranks, scores or members, and finds the ranks that they cover in O(log n). */
import type { ByteSpan } from '@torc/collections/pages/span';
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes } from '../collection-access.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import type { RankRange } from './access.ts';
import { type ScoreBound, parseScoreBoundArg } from './scores.ts';

/** One end of a range of members. `-` and `+` lie before and after all members. */
type LexBound = '-' | '+' | { readonly member: ByteSpan; readonly isExclusive: boolean };

interface LexRange {
  readonly by: 'lex';
  readonly min: LexBound;
  readonly max: LexBound;
}

export type RankScoreOrLexRange =
  | { readonly by: 'rank'; readonly start: number; readonly stop: number }
  | { readonly by: 'score'; readonly min: ScoreBound; readonly max: ScoreBound }
  | LexRange;

/** The direction of a walk through a range, and its LIMIT. A negative `limit` means all members. */
export interface RangeOrderAndLimit {
  readonly isReverse: boolean;
  readonly offset: number;
  readonly limit: number;
}

export const ASCENDING_WITHOUT_LIMIT: RangeOrderAndLimit = { isReverse: false, offset: 0, limit: -1 };
const NO_RANKS: RankRange = { first: 0, count: 0 };

/** Parses the arguments `arg` and `arg + 1`. A string result is the error reply. */
export function parseRangeArgs(
  call: Call,
  arg: number,
  by: RankScoreOrLexRange['by'],
  isReverse = false,
): RankScoreOrLexRange | string {
  if (by === 'rank') {
    const start = call.int64(arg);
    const stop = call.int64(arg + 1);
    if (start === undefined || stop === undefined) return NOT_AN_INTEGER;
    return { by, start: clampToSafeInteger(start), stop: clampToSafeInteger(stop) };
  }
  const minArg = isReverse ? arg + 1 : arg;
  const maxArg = isReverse ? arg : arg + 1;
  if (by === 'score') {
    const min = parseScoreBoundArg(call.args, minArg);
    const max = parseScoreBoundArg(call.args, maxArg);
    return min === undefined || max === undefined ? 'ERR min or max is not a float' : { by, min, max };
  }
  const min = lexBoundOf(argBytes(call, minArg));
  const max = lexBoundOf(argBytes(call, maxArg));
  return min === undefined || max === undefined ? 'ERR min or max not valid string range item' : { by, min, max };
}

function lexBoundOf(text: ByteSpan): LexBound | undefined {
  const mark = text.length === 0 ? '' : String.fromCharCode(text.bytes[text.start] as number);
  if (mark === '(' || mark === '[') return { member: text.slice(1), isExclusive: mark === '(' };
  // Redis reads these two as C strings.
  const isSingleChar = text.length === 1 || text.bytes[text.start + 1] === 0;
  return isSingleChar && (mark === '-' || mark === '+') ? mark : undefined;
}

export function resolveRangeToRanks(set: SortedSet, range: RankScoreOrLexRange, window: RangeOrderAndLimit): RankRange {
  if (range.by === 'lex') return lexRanks(set, range, window);
  if (range.by === 'score') {
    const { min, max } = range;
    return limited(set.countBelow(min.score, min.isExclusive), set.countBelow(max.score, !max.isExclusive), window);
  }
  const start = range.start < 0 ? Math.max(0, set.count + range.start) : range.start;
  const end = Math.min(set.count, (range.stop < 0 ? set.count + range.stop : range.stop) + 1);
  return start >= end ? NO_RANKS : { first: window.isReverse ? set.count - end : start, count: end - start };
}

/** Applies a window to the ranks in `[first, end)`. */
function limited(first: number, end: number, { isReverse, offset, limit }: RangeOrderAndLimit): RankRange {
  const count = Math.min(end - first - offset, limit < 0 ? Infinity : limit);
  if (offset < 0 || count <= 0) return NO_RANKS;
  return { first: isReverse ? end - offset - count : first + offset, count };
}

/** Ranges of names are defined only if the names are in order, which equal scores guarantee. */
function lexRanks(set: SortedSet, { min, max }: LexRange, window: RangeOrderAndLimit): RankRange {
  const { score } = set.at(0);
  const hasOneScore = set.at(set.count - 1).score === score;
  const visited = new Map<number, ByteSpan>();
  const rankOf = (bound: LexBound, isMax: boolean): number => {
    if (typeof bound === 'string') return bound === '-' ? 0 : set.count;
    const includesEqual = bound.isExclusive !== isMax;
    if (hasOneScore) return set.countBefore(score, bound.member, includesEqual);
    return bisect(set, bound.member, includesEqual, visited);
  };
  return limited(rankOf(min, false), rankOf(max, true), window);
}

/**
 * Counts the members before a name, whatever their scores. The set's cursor must have a position. `visited` keeps the
 * members by rank, because the searches for both ends of a range begin with the same steps.
 */
function bisect(set: SortedSet, name: ByteSpan, includesEqual: boolean, visited: Map<number, ByteSpan>): number {
  let low = 0;
  for (let high = set.count; low < high;) {
    const middle = (low + high) >>> 1;
    const member = visited.getOrInsertComputed(middle, () => set.moveTo(middle).member);
    const order = member.compare(name);
    if (order < 0 || (order === 0 && includesEqual)) low = middle + 1;
    else high = middle;
  }
  return low;
}
