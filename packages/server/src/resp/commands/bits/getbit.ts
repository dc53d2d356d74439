/** GETBIT key offset. */
import { bitAt, bitOffset } from '../../values/bits.ts';
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';

export const getbit: Command = {
  name: 'getbit',
  writes: false,
  arity: 3,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'bitmap',
  categories: ['bitmap'],
  since: '2.2.0',
  summary: 'Answers a bit of a value.',
  complexity: 'O(1)',
  syntax: 'key offset:integer',
  run(session): void {
    const { reply, view } = session;
    const bit = bitOffset(session, 2);
    if (bit === undefined) return reply.error('ERR bit offset is not an integer or out of range');
    reply.integer(readKey(session, 1) ? bitAt(view.bytes, view.valueStart, view.valueEnd, bit) : 0);
  },
};
