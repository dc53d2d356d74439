/** DECR key: counts, in 64 bits with a sign. */
import type { Command } from '../../command.ts';
import { addToCounter } from './counter.ts';

export const decr: Command = {
  name: 'decr',
  writes: true,
  arity: 2,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary: 'Takes one from a whole number.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    addToCounter(session, -1);
  },
};
