/** BITPOS key bit [start [end [BYTE | BIT]]]. */
import { findBit, askedRange, bitRange } from '../../values/bits.ts';
import { type Command, NOT_AN_INTEGER } from '../../command.ts';
import { readKey } from '../../key-access.ts';

const ALL = { start: 0, end: -1, inBits: false };

export const bitpos: Command = {
  name: 'bitpos',
  writes: false,
  arity: -3,
  flags: ['readonly'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'bitmap',
  categories: ['bitmap'],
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
