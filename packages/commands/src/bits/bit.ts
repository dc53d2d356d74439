/** GETBIT, SETBIT, BITCOUNT and BITPOS. */
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import { countWrite, lookUpStringOrHead, lookUpStringPart } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { CommandTableRow } from '../table/row.ts';
import { shouldEditInPages } from '../values/paged-string-edits.ts';
import { isPagedString, stringLengthOf } from '../values/paged-string-reads.ts';
import { zeroPaddedValue, readValueLength, replaceValueKeepingType } from '../values/rewrite.ts';
import { parseBitOrByteRangeArgs, bitAt, parseBitOffsetArg, bitRange, countBits, findBit } from './bit-strings.ts';
import { countPagedBits, findPagedBit, getPagedBit, setPagedBit } from './paged-bits.ts';

const getbit: CommandTableRow = {
  name: 'getbit',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '2.2.0',
  summary: 'Returns a bit of a value.',
  syntax: 'key offset:integer',
  run(call): void {
    const { reply, view } = call;
    const bit = parseBitOffsetArg(call, 2);
    if (bit === undefined) return reply.error('ERR bit offset is not an integer or out of range');
    if (!lookUpStringPart(call, 1)) return reply.integer(0);
    if (isPagedString(view)) return getPagedBit(call, bit);
    reply.integer(bitAt(view.bytes, view.valueStart, view.valueEnd, bit));
  },
};

const setbit: CommandTableRow = {
  name: 'setbit',
  hasShortReply: true,
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '2.2.0',
  summary: 'Sets a bit of a value and returns the old bit.',
  syntax: 'key offset:integer value:integer',
  run(call): void {
    const { reply, view } = call;
    const bit = parseBitOffsetArg(call, 2);
    if (bit === undefined) return reply.error('ERR bit offset is not an integer or out of range');
    const on = call.int64(3);
    if (on !== 0 && on !== 1) return reply.error('ERR bit is not an integer or out of range');
    const at = Math.floor(bit / 8);
    const before = readValueLength(call);
    const length = Math.max(before, at + 1);
    if (isPagedString(view)) return setPagedBit(call, bit, on, length);
    const old = at < before ? bitAt(view.bytes, view.valueStart, view.valueEnd, bit) : 0;
    // If the bit is unchanged, skip the write, so that it is not logged and does not trigger WATCH.
    if (at < before && old === on) {
      countWrite(call, 1, call.db);
      return reply.integer(old);
    }
    if (shouldEditInPages(call, length, 1)) return setPagedBit(call, bit, on, length);
    const value = zeroPaddedValue(call, length);
    if (old !== on) value[at] = (value[at] as number) ^ (0x80 >>> (bit % 8));
    replaceValueKeepingType(call, value);
    notifyKeyspaceEvent(call, 'setbit', 1);
    reply.integer(old);
  },
};

const ALL = { start: 0, end: -1, inBits: false };

const bitcount: CommandTableRow = {
  name: 'bitcount',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '2.6.0',
  summary: 'Counts the set bits of a value, or of a range of it.',
  complexity: 'O(N)',
  syntax: 'key [start:integer end:integer [BYTE | BIT]]',
  run(call): void {
    const { args, reply, view } = call;
    // If the key does not exist, reply 0 without validating the remaining arguments, as Redis does.
    if (!lookUpStringOrHead(call, 1)) return reply.integer(0);
    if (args.count === 3) return reply.error(SYNTAX_ERROR);
    const asked = args.count === 2 ? ALL : parseBitOrByteRangeArgs(call, 2, false);
    if (typeof asked === 'string') return reply.error(asked);
    const { start, end } = asked;
    if (start < 0 && end < 0 && start > end) return reply.integer(0);
    const range = bitRange(stringLengthOf(view), asked);
    if (range === undefined) return reply.integer(0);
    if (isPagedString(view)) return countPagedBits(call, range);
    reply.integer(countBits(view.bytes, view.valueStart, range.first, range.last));
  },
};

const bitpos: CommandTableRow = {
  name: 'bitpos',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '2.8.7',
  summary: 'Returns the position of the first set or clear bit.',
  complexity: 'O(N)',
  syntax: 'key bit:integer [start:integer [end:integer [BYTE | BIT]]]',
  run(call): void {
    const { args, reply, view } = call;
    const bit = call.int64(2);
    if (bit === undefined) return reply.error(NOT_AN_INTEGER);
    if (bit !== 0 && bit !== 1) return reply.error('ERR The bit argument must be 1 or 0.');
    if (!lookUpStringOrHead(call, 1)) return reply.integer(bit === 1 ? -1 : 0);
    const asked = args.count === 3 ? ALL : parseBitOrByteRangeArgs(call, 3, true);
    if (typeof asked === 'string') return reply.error(asked);
    const bytes = stringLengthOf(view);
    const range = bitRange(bytes, asked);
    if (range === undefined) return reply.integer(-1);
    // Without an end argument, the value is treated as padded with zeros.
    const notFound = bit === 0 && args.count < 5 ? bytes * 8 : -1;
    if (isPagedString(view)) return findPagedBit(call, range, bit, notFound);
    const found = findBit(view.bytes, view.valueStart, range.first, range.last, bit);
    reply.integer(found < 0 ? notFound : found);
  },
};

export const BIT_COMMANDS: readonly CommandTableRow[] = [getbit, setbit, bitcount, bitpos];
