/** BITCOUNT key [start end [BYTE | BIT]]. */
import { countBits, askedRange, bitRange } from '../../values/bits.ts';
import { type Command, SYNTAX_ERROR } from '../../command.ts';
import { readKey } from '../../key-access.ts';

const ALL = { start: 0, end: -1, inBits: false };

export const bitcount: Command = {
  name: 'bitcount',
  writes: false,
  arity: -2,
  flags: ['readonly'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'bitmap',
  categories: ['bitmap'],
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
