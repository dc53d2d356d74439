/** LCS key1 key2 [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN]. */
import { STRING, visibleTypeOf } from '@torc/base/record/value-type';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { lookUpValue, readKey } from '../key-access.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { commonSubsequence, type CommonSubsequence, lcsCellCount } from './longest-subsequence.ts';

interface LcsOptions {
  length: boolean;
  positions: boolean;
  lengths: boolean;
  minMatchLength: number;
}

export const lcs: CommandTableRow = {
  name: 'lcs',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], last: 1 }],
  since: '7.0.0',
  summary: 'Returns a longest common subsequence of two values, its length, or the matching ranges.',
  complexity: 'O(N*M)',
  syntax: 'key1 key2 [LEN] [IDX] [MINMATCHLEN len:integer] [WITHMATCHLEN]',
  acrossSlots: 'values',
  run(call): void {
    const { reply } = call;
    const hasOtherType = (arg: number): boolean =>
      call.reads === undefined ? readKey(call, arg) && visibleTypeOf(call.view.type) !== STRING : !call.reads.has(arg);
    if (hasOtherType(1) || hasOtherType(2)) return reply.error('ERR The specified keys must contain string values');
    const asked = parse(call);
    if (typeof asked === 'string') return reply.error(asked);
    const a = lookUpValue(call, 1) ?? new Uint8Array(0);
    const b = lookUpValue(call, 2) ?? new Uint8Array(0);
    if (lcsCellCount(a, b) > call.node.limits.lcsCells) {
      throw new TorcLimitError('ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len');
    }
    const found = commonSubsequence(a, b);
    if (asked.positions) answerPositions(call, asked, found);
    else if (asked.length) reply.integer(found.length);
    else reply.bulk(found.bytes, 0, found.bytes.length);
  },
};

/** Parses the options. A string result is an error reply. */
function parse(call: Call): LcsOptions | string {
  const asked: LcsOptions = { length: false, positions: false, lengths: false, minMatchLength: 0 };
  for (let at = 3; at < call.args.count; at += 1) {
    if (call.isWord(at, 'idx')) asked.positions = true;
    else if (call.isWord(at, 'len')) asked.length = true;
    else if (call.isWord(at, 'withmatchlen')) asked.lengths = true;
    else if (call.isWord(at, 'minmatchlen') && at + 1 < call.args.count) {
      at += 1;
      const minMatchLength = call.int64(at);
      if (minMatchLength === undefined) return NOT_AN_INTEGER;
      asked.minMatchLength = Math.max(0, clampToSafeInteger(minMatchLength));
    } else return SYNTAX_ERROR;
  }
  if (asked.length && asked.positions) {
    return 'ERR If you want both the length and indexes, please just use IDX.';
  }
  return asked;
}

function answerPositions({ reply }: Call, asked: LcsOptions, found: CommonSubsequence): void {
  const ranges = found.ranges.filter(({ aFrom, aTo }) => aTo - aFrom + 1 >= asked.minMatchLength);
  const matches = ranges.map(({ aFrom, aTo, bFrom, bTo }) => [
    [aFrom, aTo],
    [bFrom, bTo],
    ...(asked.lengths ? [aTo - aFrom + 1] : []),
  ]);
  reply.value({ matches, len: found.length });
}
