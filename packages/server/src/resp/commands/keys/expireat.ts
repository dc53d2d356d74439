/** EXPIREAT key timestamp [NX | XX | GT | LT]. */
import type { Command } from '../../command.ts';
import { expireKey } from './expire-command.ts';

export const expireat: Command = {
  name: 'expireat',
  writes: true,
  arity: -3,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '1.2.0',
  summary: 'Lets a key expire at a second of Unix time.',
  complexity: 'O(1)',
  syntax: 'key unix-time-seconds:unix-time [NX | XX | GT | LT]',
  run(session): void {
    expireKey(session, 'exat', 'expireat');
  },
};
