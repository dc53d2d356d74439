/** GEOADD, GEOPOS, GEOHASH and GEODIST. A geospatial index is a sorted set whose scores encode positions. */
import { distanceMetres } from '@torc/base/geo/area';
import { geohashText, type Position, positionOfGeohashScore, geohashScoreOf } from '@torc/base/geo/geohash';
import type { SortedSet } from '@torc/collections/types/sorted-set';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { argLength, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes } from '../collection-access.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler } from '../slicing/sliced.ts';
import { lookUpSortedSet } from '../sorted-sets/access.ts';
import { ZaddOperation, ZADD_FLAG_CH, ZADD_FLAG_NX, parseZaddFlagArg, ZADD_FLAG_XX } from '../sorted-sets/zadd.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parsePositionArgs, replyDistance, replyPosition, UNIT_SYNTAX, parseUnitArgAsMetres } from './geo-values.ts';

const READS_MEMBERS: Pick<CommandTableRow, 'since' | 'flags' | 'keySpecs' | 'complexity'> = {
  since: '3.2.0',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  complexity: 'O(log N) for each member',
};

/** Returns the position of the member in an argument, or `undefined` if it is absent. */
export function memberPosition(call: Call, set: SortedSet | undefined, arg: number): Position | undefined {
  const score = set?.score(argBytes(call, arg));
  return score === undefined ? undefined : positionOfGeohashScore(score);
}

const geoadd: CommandTableRow = {
  name: 'geoadd',
  since: '3.2.0',
  summary: 'Adds members with positions to a sorted set, or moves them.',
  complexity: 'O(log N) for each member',
  syntax: 'key [NX | XX] [CH] {longitude:double latitude:double member} ...',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  run(call): void {
    const { count } = call.args;
    let options = 0;
    let first = 2;
    for (; (parseZaddFlagArg(call, first) & (ZADD_FLAG_NX | ZADD_FLAG_XX | ZADD_FLAG_CH)) !== 0; first += 1)
      options |= parseZaddFlagArg(call, first);
    const hasTriples = first < count && (count - first) % 3 === 0;
    if (!hasTriples || (options & (ZADD_FLAG_NX | ZADD_FLAG_XX)) === (ZADD_FLAG_NX | ZADD_FLAG_XX))
      return call.reply.error(SYNTAX_ERROR);
    new ZaddOperation(call, options, first, 3, (_, arg) => geohashScoreOf(parsePositionArgs(call, arg))).run();
  },
};

/** `write` replies for one member, whose position is `undefined` if it is absent. */
function positionsRow(
  name: string,
  summary: string,
  write: (reply: ReplyBuffer, position: Position | undefined) => void,
): CommandTableRow {
  return {
    ...READS_MEMBERS,
    name,
    summary,
    syntax: 'key [member ...]',
    ...timeSlicedCommandHandler(function* (call) {
      const { args, reply } = call;
      const set = lookUpSortedSet(call, 1);
      reply.array(args.count - 2);
      const pace = new YieldPacer();
      for (let arg = 2; arg < args.count; arg += 1) {
        write(reply, memberPosition(call, set, arg));
        if (pace.shouldYield(argLength(args, arg))) yield;
      }
    }),
  };
}

const geopos = positionsRow('geopos', 'Returns the longitudes and latitudes of members.', (reply, position) =>
  position === undefined ? reply.nullArray() : replyPosition(reply, position),
);

const geohash = positionsRow('geohash', 'Returns the positions of members as geohash strings.', (reply, position) =>
  position === undefined ? reply.null() : reply.byteString(geohashText(position)),
);

const geodist: CommandTableRow = {
  ...READS_MEMBERS,
  name: 'geodist',
  summary: 'Returns the distance between two members.',
  syntax: `key member1 member2 [${UNIT_SYNTAX}]`,
  run(call): void {
    const { args, reply } = call;
    if (args.count > 5) return reply.error(SYNTAX_ERROR);
    const unitM = args.count === 5 ? parseUnitArgAsMetres(call, 4) : 1;
    const set = lookUpSortedSet(call, 1);
    const from = memberPosition(call, set, 2);
    const to = memberPosition(call, set, 3);
    if (from === undefined || to === undefined) reply.null();
    else replyDistance(reply, distanceMetres(from, to) / unitM);
  },
};

export const GEOADD_COMMANDS: readonly CommandTableRow[] = [geoadd, geopos, geohash, geodist];
