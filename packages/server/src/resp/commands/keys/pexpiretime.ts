/** PEXPIRETIME key: when it expires, in milliseconds. */
import type { Command } from '../../command.ts';
import { expiresAt } from '../../values/expiry.ts';

export const pexpiretime: Command = {
  name: 'pexpiretime',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '7.0.0',
  summary: 'Answers the millisecond of Unix time at which a key expires: -1 for never, -2 when it is not there.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    session.reply.integer(expiresAt(session));
  },
};
