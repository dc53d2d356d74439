/** PEXPIREAT key timestamp [NX | XX | GT | LT]. */
import type { Command } from '../../command.ts';
import { expireKey } from './expire-command.ts';

export const pexpireat: Command = {
  name: 'pexpireat',
  writes: true,
  arity: -3,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '2.6.0',
  summary: 'Lets a key expire at a millisecond of Unix time.',
  complexity: 'O(1)',
  syntax: 'key unix-time-milliseconds:unix-time [NX | XX | GT | LT]',
  run(session): void {
    expireKey(session, 'pxat', 'pexpireat');
  },
};
