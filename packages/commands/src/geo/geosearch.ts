/** GEOSEARCH, GEOSEARCHSTORE, and their older forms GEORADIUS and GEORADIUSBYMEMBER. */
import { coveringCells, distanceIfInsideArea } from '@torc/base/geo/area';
import { positionOfGeohashScore, scoreRangeOf } from '@torc/base/geo/geohash';
import type { ByteSpan } from '@torc/collections/pages/span';
import type { SortedSet } from '@torc/collections/types/sorted-set';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { type CommandArgs, isKeywordArg } from '../args.ts';
import type { Call } from '../call.ts';
import { replyWithBulkString } from '../collection-access.ts';
import { mergeSortInSteps, requireResultWithinMemoryLimit } from '../collection-reads/sorting.ts';
import { YieldPacer, ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import { lookUpSortedSet, storeSortedSet } from '../sorted-sets/access.ts';
import type { CommandTableRow } from '../table/row.ts';
import { replyDistance, replyPosition, UNIT_SYNTAX } from './geo-values.ts';
import { type SearchCommand, SearchQuery } from './search-query.ts';

interface Match {
  readonly member: ByteSpan;
  readonly score: number;
  readonly distanceM: number;
}

/** With COUNT, this many matches may be held beyond twice the count, before the worst are dropped. */
const SPARE_MATCHES = 256;

/** Yields the matches, in the order of their cells. It yields `undefined` where the command should yield. */
function* matchesOf(set: SortedSet | undefined, query: SearchQuery): Generator<Match | undefined> {
  if (set === undefined) return;
  const { area } = query;
  let left = query.switches.has('any') ? query.count : Infinity;
  let work = 0;
  for (const cell of coveringCells(area)) {
    const [lowest, end] = scoreRangeOf(cell);
    for (const members = set.from(set.countBelow(lowest, false)); members.next() && members.score < end;) {
      const { score } = members;
      const distanceM = distanceIfInsideArea(area, positionOfGeohashScore(score));
      if (++work % ENTRIES_PER_YIELD === 0) yield undefined;
      if (distanceM === undefined) continue;
      yield { member: members.member, score, distanceM };
      if (--left === 0) return;
    }
  }
}

/** Returns the matches in the requested order, up to the requested count. */
function* selectMatches({ node }: Call, set: SortedSet | undefined, query: SearchQuery): TimeSlicedSteps<Match[]> {
  const { count, direction } = query;
  const compare = (a: Match, b: Match): number => direction * (a.distanceM - b.distanceM);
  let held: Match[] = [];
  let sizeBytes = 0;
  for (const match of matchesOf(set, query)) {
    if (match === undefined) {
      yield;
      continue;
    }
    sizeBytes += match.member.length;
    requireResultWithinMemoryLimit(node.limits, held.length + 1, sizeBytes);
    // A span into a page would keep the whole page in memory.
    held.push({ member: match.member.copy(), score: match.score, distanceM: match.distanceM });
    if (held.length < 2 * count + SPARE_MATCHES) continue;
    held = (yield* mergeSortInSteps(held, compare)).slice(0, count);
    sizeBytes = held.reduce((sum, { member }) => sum + member.length, 0);
  }
  return direction === 0 ? held : (yield* mergeSortInSteps(held, compare)).slice(0, count);
}

function* storeMatches(call: Call, set: SortedSet | undefined, query: SearchQuery, result: SortedSet): TimeSlicedSteps {
  const needsSorting = query.count < Infinity && !query.switches.has('any');
  const pace = new YieldPacer();
  for (const match of needsSorting ? yield* selectMatches(call, set, query) : matchesOf(set, query)) {
    if (match !== undefined)
      result.queueNew(match.member, query.storesDistances ? match.distanceM / query.unitM : match.score);
    if (match === undefined || pace.shouldYield(match.member.length)) yield;
  }
}

function replyMatch(reply: ReplyBuffer, query: SearchQuery, { member, score, distanceM }: Match): void {
  const { detailCount, switches } = query;
  if (detailCount > 0) reply.array(1 + detailCount);
  replyWithBulkString(reply, member);
  if (switches.has('withdist')) replyDistance(reply, distanceM / query.unitM);
  if (switches.has('withhash')) reply.int64(Number.isSafeInteger(score) ? score : BigInt(Math.trunc(score)));
  if (switches.has('withcoord')) replyPosition(reply, positionOfGeohashScore(score));
}

function* search(call: Call, form: SearchCommand, acceptsStore: boolean): TimeSlicedSteps {
  const set = lookUpSortedSet(call, form === 'geosearchstore' ? 2 : 1);
  const query = new SearchQuery(call, set, form, acceptsStore);
  if (query.storeArg !== 0) {
    const event = form === 'geosearchstore' ? form : 'georadiusstore';
    return yield* storeSortedSet(call, query.storeArg, event, (result) => storeMatches(call, set, query, result));
  }
  const matches = yield* selectMatches(call, set, query);
  call.reply.array(matches.length);
  for (const [index, match] of matches.entries()) {
    replyMatch(call.reply, query, match);
    if ((index + 1) % ENTRIES_PER_YIELD === 0) yield;
  }
}

/**
 * Returns the key of the last option `word`. If a call has both STORE and STOREDIST, only the later one takes effect,
 * but as in Redis, the user needs permission for both keys.
 */
function destinationArgs(args: CommandArgs, firstOption: number, word: string): number[] {
  let found: number[] = [];
  for (let arg = firstOption; arg + 1 < args.count; arg += 1) {
    if (!isKeywordArg(args, arg, 'store') && !isKeywordArg(args, arg, 'storedist')) continue;
    if (isKeywordArg(args, arg, word)) found = [arg + 1];
    arg += 1;
  }
  return found;
}

const COMPLEXITY = 'O(log N + M log M) for M members near the area';
const SOURCE = { flags: ['RO', 'access'] };
const ORDERING = '[ASC | DESC] [COUNT count:integer [ANY]]';
const DETAILS = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const AREA =
  '<FROMMEMBER member | FROMLONLAT {longitude:double latitude:double}> ' +
  `<BYRADIUS radius:double <${UNIT_SYNTAX}> | BYBOX {width:double height:double} <${UNIT_SYNTAX}>>`;

function radiusRows(form: 'georadius' | 'georadiusbymember'): CommandTableRow[] {
  const [centre, noun, first] =
    form === 'georadius' ? ['longitude:double latitude:double', 'position', 6] : ['member', 'member', 5];
  const syntax = `key ${centre} radius:double <${UNIT_SYNTAX}> ${DETAILS} ${ORDERING}`;
  const destinations = ['store', 'storedist'].map((word) => ({
    flags: ['OW', 'update'],
    keyword: word.toUpperCase(),
    first,
    find: (args: CommandArgs) => destinationArgs(args, first, word),
  }));
  return [
    {
      name: form,
      since: '3.2.0',
      summary: `Returns or stores the members within a distance of a ${noun}.`,
      complexity: COMPLEXITY,
      syntax: `${syntax} [STORE key] [STOREDIST key]`,
      writes: true,
      flags: ['denyoom'],
      keySpecs: [SOURCE, ...destinations],
      ...timeSlicedCommandHandler((call) => search(call, form, true)),
    },
    {
      name: `${form}_ro`,
      since: '3.2.10',
      summary: `Returns the members within a distance of a ${noun}.`,
      complexity: COMPLEXITY,
      syntax,
      flags: ['readonly'],
      keySpecs: [SOURCE],
      ...timeSlicedCommandHandler((call) => search(call, form, false)),
    },
  ];
}

const geosearch: CommandTableRow = {
  name: 'geosearch',
  since: '6.2.0',
  summary: 'Returns the members within a circle or a box.',
  complexity: COMPLEXITY,
  syntax: `key ${AREA} ${ORDERING} ${DETAILS}`,
  flags: ['readonly'],
  keySpecs: [SOURCE],
  ...timeSlicedCommandHandler((call) => search(call, 'geosearch', false)),
};

const geosearchstore: CommandTableRow = {
  name: 'geosearchstore',
  since: '6.2.0',
  summary: 'Stores the members within a circle or a box in another key.',
  complexity: COMPLEXITY,
  syntax: `destination:key source:key ${AREA} ${ORDERING} [STOREDIST]`,
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'] }, { ...SOURCE, first: 2 }],
  ...timeSlicedCommandHandler((call) => search(call, 'geosearchstore', false)),
};

export const GEOSEARCH_COMMANDS: readonly CommandTableRow[] = [
  ...radiusRows('georadius'),
  ...radiusRows('georadiusbymember'),
  geosearch,
  geosearchstore,
];
