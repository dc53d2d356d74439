/** EXPIRE key time [NX | XX | GT | LT]. */
import type { Command } from '../../command.ts';
import { expireKey } from './expire-command.ts';

export const expire: Command = {
  name: 'expire',
  writes: true,
  arity: -3,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '1.0.0',
  summary: 'Lets a key expire in so many seconds.',
  complexity: 'O(1)',
  syntax: 'key seconds:integer [NX | XX | GT | LT]',
  run(session): void {
    expireKey(session, 'ex', 'expire');
  },
};
