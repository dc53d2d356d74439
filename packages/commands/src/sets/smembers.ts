/** The commands that read one set. */
import type { SetCollection } from '@torc/collections/types/set';
import { SYNTAX_ERROR } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { argBytes, replyWithBulkString } from '../collection-access.ts';
import { REDIS_COMPACT_ENCODING_LIMITS, ElementScan, SCAN_SYNTAX } from '../collection-reads/element-scan.ts';
import {
  parseRandomCountArg,
  replyRandomEntry,
  replyRandomEntries,
  requireCountWithinReplyLimit,
} from '../collection-reads/random-entries.ts';
import { UnexpiredEntries } from '../collection-reads/unexpired-entries.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { parseInt64 } from '../values/int64.ts';
import { lookUpSet } from './set-access.ts';

const scard: CommandTableRow = {
  name: 'scard',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '1.0.0',
  summary: 'Returns the number of members of a set.',
  syntax: 'key',
  run: (call) => call.reply.integer(lookUpSet(call, 1)?.count ?? 0),
};

const sismember: CommandTableRow = {
  ...scard,
  name: 'sismember',
  summary: 'Returns whether a set has a member.',
  complexity: 'O(log N)',
  syntax: 'key member',
  run: (call) => call.reply.integer(lookUpSet(call, 1)?.has(argBytes(call, 2)) === true ? 1 : 0),
};

const MEMBERSHIPS: ArgumentBatchingSpec<SetCollection | undefined> = {
  first: 2,
  width: 1,
  run(call, first, end, set): number {
    for (let arg = first; arg < end; arg += 1) call.reply.integer(set?.has(argBytes(call, arg)) === true ? 1 : 0);
    return end - first;
  },
};

const smismember: CommandTableRow = {
  ...scard,
  name: 'smismember',
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '6.2.0',
  summary: 'Returns, for each given member, whether a set has it.',
  complexity: 'O(log N) per member',
  syntax: 'key member ...',
  run(call): void {
    const set = lookUpSet(call, 1);
    call.reply.array(call.args.count - 2);
    runInArgumentBatches(call, MEMBERSHIPS, set);
  },
};

const smembers: CommandTableRow = {
  ...scard,
  name: 'smembers',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  tips: ['nondeterministic_output_order'],
  summary: 'Returns all members of a set.',
  complexity: 'O(N)',
  ...timeSlicedCommandHandler(function* (call) {
    const set = lookUpSet(call, 1);
    if (set === undefined) call.reply.set(0);
    else yield* replyMembers(call, set);
  }),
};

export function replyMembers({ reply }: Call, { map }: SetCollection): TimeSlicedSteps {
  requireCountWithinReplyLimit(map.count);
  reply.set(map.count);
  return new UnexpiredEntries(map).each(() => replyWithBulkString(reply, map.field()));
}

const srandmember: CommandTableRow = {
  ...smembers,
  name: 'srandmember',
  tips: ['nondeterministic_output'],
  summary: 'Returns random members of a set. With a negative count, they may repeat.',
  complexity: 'O(log N) per member',
  syntax: 'key [count:integer]',
  ...timeSlicedCommandHandler(function* (call) {
    const { args, reply } = call;
    if (args.count > 3) return reply.error(SYNTAX_ERROR);
    const count = args.count === 3 ? clampToSafeInteger(parseRandomCountArg(call, 2)) : undefined;
    const map = lookUpSet(call, 1)?.map;
    if (map === undefined) return count === undefined ? reply.null() : reply.array(0);
    const members = new UnexpiredEntries(map);
    const write = () => replyWithBulkString(reply, map.field());
    yield* count === undefined
      ? replyRandomEntry(call, members, write)
      : replyRandomEntries(call, members, count, 1, write);
  }),
};

const sscan: CommandTableRow = {
  name: 'sscan',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  tips: ['nondeterministic_output'],
  since: '2.8.0',
  summary: 'Returns a page of the members of a set, and the cursor for the next page.',
  complexity: 'O(log N + count)',
  syntax: SCAN_SYNTAX,
  ...timeSlicedCommandHandler(function* (call) {
    const scan = new ElementScan(call);
    const map = lookUpSet(call, 1)?.map;
    if (map === undefined) return scan.replyEmpty();
    const write = (): number => {
      replyWithBulkString(call.reply, map.field());
      return 1;
    };
    yield* scan.replyPage(map, write, () => {
      const { bytes, start, end } = map.field();
      if (map.count <= REDIS_COMPACT_ENCODING_LIMITS.elements)
        return end - start <= REDIS_COMPACT_ENCODING_LIMITS.elementBytes;
      return map.count <= REDIS_COMPACT_ENCODING_LIMITS.integers && parseInt64(bytes, start, end) !== undefined;
    });
  }),
};

export const SMEMBERS_COMMANDS: readonly CommandTableRow[] = [
  scard,
  sismember,
  smismember,
  smembers,
  srandmember,
  sscan,
];
