/** ZSCAN. */
import { EMPTY_SPAN } from '@torc/collections/pages/span';
import { replyWithBulkString } from '../collection-access.ts';
import { REDIS_COMPACT_ENCODING_LIMITS, ElementScan, SCAN_SYNTAX } from '../collection-reads/element-scan.ts';
import { timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { lookUpSortedSet } from './access.ts';
import { scoreText } from './scores.ts';

export const zscan: CommandTableRow = {
  name: 'zscan',
  since: '2.8.0',
  summary: 'Iterates over the members and scores of a sorted set.',
  complexity: 'O(log N + M) for M members',
  syntax: SCAN_SYNTAX,
  flags: ['readonly'],
  tips: ['nondeterministic_output'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  ...timeSlicedCommandHandler(function* (call) {
    const scan = new ElementScan(call);
    const set = lookUpSortedSet(call, 1);
    if (set === undefined) return scan.replyEmpty();
    let current = { member: EMPTY_SPAN, score: 0 };
    const members = {
      field: () => current.member,
      scan: (from: number, count: number, visit: () => void) =>
        set.scan(from, count, (member, score) => {
          current = { member, score };
          visit();
        }),
    };
    const write = (): number => {
      replyWithBulkString(call.reply, current.member);
      call.reply.byteString(scoreText(current.score));
      return 2;
    };
    yield* scan.replyPage(
      members,
      write,
      () =>
        set.count <= REDIS_COMPACT_ENCODING_LIMITS.elements &&
        current.member.length <= REDIS_COMPACT_ENCODING_LIMITS.elementBytes,
    );
  }),
};
