/** PEXPIRE key time [NX | XX | GT | LT]. */
import type { Command } from '../../command.ts';
import { expireKey } from './expire-command.ts';

export const pexpire: Command = {
  name: 'pexpire',
  writes: true,
  arity: -3,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '2.6.0',
  summary: 'Lets a key expire in so many milliseconds.',
  complexity: 'O(1)',
  syntax: 'key milliseconds:integer [NX | XX | GT | LT]',
  run(session): void {
    expireKey(session, 'px', 'pexpire');
  },
};
