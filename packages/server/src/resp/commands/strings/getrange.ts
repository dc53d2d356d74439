/** GETRANGE key start end. */
import type { Command } from '../../command.ts';
import { answerRange } from './range.ts';

export const getrange: Command = {
  name: 'getrange',
  writes: false,
  arity: 4,
  flags: ['readonly'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '2.4.0',
  summary: 'Answers a part of a value.',
  complexity: 'O(N)',
  syntax: 'key start:integer end:integer',
  run(session): void {
    answerRange(session);
  },
};
