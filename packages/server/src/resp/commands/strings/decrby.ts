/** DECRBY key decrement. */
import { type Command, NOT_AN_INTEGER } from '../../command.ts';
import { addToCounter } from './counter.ts';
import { INT64_MIN } from '../../values/int64.ts';

export const decrby: Command = {
  name: 'decrby',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary: 'Takes from a whole number.',
  complexity: 'O(1)',
  syntax: 'key decrement:integer',
  run(session): void {
    const by = session.int64(2);
    if (by === undefined) return session.reply.error(NOT_AN_INTEGER);
    if (by === INT64_MIN) return session.reply.error('ERR decrement would overflow');
    addToCounter(session, -by);
  },
};
