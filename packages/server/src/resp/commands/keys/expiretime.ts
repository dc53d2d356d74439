/** EXPIRETIME key: when it expires, in seconds. */
import type { Command } from '../../command.ts';
import { expiresAt } from '../../values/expiry.ts';

export const expiretime: Command = {
  name: 'expiretime',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '7.0.0',
  summary: 'Answers the second of Unix time at which a key expires: -1 for never, -2 when it is not there.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const atMs = expiresAt(session);
    session.reply.integer(atMs < 0 ? atMs : Math.round(atMs / 1000));
  },
};
