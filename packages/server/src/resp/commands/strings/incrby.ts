/** INCRBY key increment. */
import { type Command, NOT_AN_INTEGER } from '../../command.ts';
import { addToCounter } from './counter.ts';

export const incrby: Command = {
  name: 'incrby',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary: 'Adds to a whole number.',
  complexity: 'O(1)',
  syntax: 'key increment:integer',
  run(session): void {
    const by = session.int64(2);
    if (by === undefined) return session.reply.error(NOT_AN_INTEGER);
    addToCounter(session, by);
  },
};
