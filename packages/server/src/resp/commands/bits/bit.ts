/** Single bits of a value: read, set, counted and searched. */
import { copyBytes } from '@torc/base/bytes';
import { bitAt, bitOffset, countBits, askedRange, bitRange, findBit } from '../../values/bits.ts';
import { SYNTAX_ERROR, NOT_AN_INTEGER } from '../../command.ts';
import { readKey, updateKey, requireSizes, KEEP, WRITE } from '../../key-access.ts';
import type { Row } from '../../table/row.ts';

const getbit: Row = {
  name: 'getbit',
  arity: 3,
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  since: '2.2.0',
  summary: 'Answers a bit of a value.',
  syntax: 'key offset:integer',
  run(session): void {
    const { reply, view } = session;
    const bit = bitOffset(session, 2);
    if (bit === undefined) return reply.error('ERR bit offset is not an integer or out of range');
    reply.integer(readKey(session, 1) ? bitAt(view.bytes, view.valueStart, view.valueEnd, bit) : 0);
  },
};

const setbit: Row = {
  name: 'setbit',
  writes: true,
  arity: 4,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  since: '2.2.0',
  summary: 'Sets a bit of a value and answers what it was.',
  syntax: 'key offset:integer value:integer',
  run(session): void {
    const { reply } = session;
    const bit = bitOffset(session, 2);
    if (bit === undefined) return reply.error('ERR bit offset is not an integer or out of range');
    const on = session.int64(3);
    if (on !== 0 && on !== 1) return reply.error('ERR bit is not an integer or out of range');
    const at = Math.floor(bit / 8);
    const mask = 0x80 >>> (bit % 8);
    let old = 0;
    updateKey(session, 1, (current, next) => {
      const before = current.live ? current.valueEnd - current.valueStart : 0;
      old = at < before ? (((current.bytes[current.valueStart + at] as number) & mask) === 0 ? 0 : 1) : 0;
      // A bit that is so already is no change: not for WATCH, and not for the log.
      if (at < before && old === on) return KEEP;
      const length = Math.max(before, at + 1);
      requireSizes(session, 1, length);
      const value = new Uint8Array(length);
      if (before > 0) copyBytes(current.bytes, current.valueStart, current.valueEnd, value, 0);
      value[at] = on === 1 ? (value[at] as number) | mask : (value[at] as number) & ~mask;
      next.value(value, 0, length, current.live ? current.expiresAtMs : 0);
      return WRITE;
    });
    reply.integer(old);
  },
};

const ALL = { start: 0, end: -1, inBits: false };

const bitcount: Row = {
  name: 'bitcount',
  arity: -2,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  since: '2.6.0',
  summary: 'Answers how many bits of a value, or of a part, are one.',
  complexity: 'O(N)',
  syntax: 'key [start:integer end:integer [BYTE | BIT]]',
  run(session): void {
    const { args, reply, view } = session;
    // The key first, as in Redis: without one nothing is wrong with the rest.
    if (!readKey(session, 1)) return reply.integer(0);
    if (args.count === 3) return reply.error(SYNTAX_ERROR);
    const asked = args.count === 2 ? ALL : askedRange(session, 2, false);
    if (typeof asked === 'string') return reply.error(asked);
    const { start, end } = asked;
    if (start < 0 && end < 0 && start > end) return reply.integer(0);
    const range = bitRange(view.valueEnd - view.valueStart, asked);
    reply.integer(range === undefined ? 0 : countBits(view.bytes, view.valueStart, range.first, range.last));
  },
};

const bitpos: Row = {
  name: 'bitpos',
  arity: -3,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  since: '2.8.7',
  summary: 'Answers where the first bit is that is one, or zero.',
  complexity: 'O(N)',
  syntax: 'key bit:integer [start:integer [end:integer [BYTE | BIT]]]',
  run(session): void {
    const { args, reply, view } = session;
    const bit = session.int64(2);
    if (bit === undefined) return reply.error(NOT_AN_INTEGER);
    if (bit !== 0 && bit !== 1) return reply.error('ERR The bit argument must be 1 or 0.');
    if (!readKey(session, 1)) return reply.integer(bit === 1 ? -1 : 0);
    const asked = args.count === 3 ? ALL : askedRange(session, 3, true);
    if (typeof asked === 'string') return reply.error(asked);
    const bytes = view.valueEnd - view.valueStart;
    const range = bitRange(bytes, asked);
    if (range === undefined) return reply.integer(-1);
    const found = findBit(view.bytes, view.valueStart, range.first, range.last, bit);
    // Without an end the string is taken to go on with zeros for ever.
    reply.integer(found < 0 && bit === 0 && args.count < 5 ? bytes * 8 : found);
  },
};

export const BIT_ROWS: readonly Row[] = [getbit, setbit, bitcount, bitpos];
