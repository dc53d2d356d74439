/** TTL key: what is left to live, in seconds. */
import type { Command } from '../../command.ts';
import { remainingMs } from '../../values/expiry.ts';

export const ttl: Command = {
  name: 'ttl',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['nondeterministic_output'],
  since: '1.0.0',
  summary: 'Answers the seconds until a key expires: -1 for never, -2 when it is not there.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const leftMs = remainingMs(session);
    session.reply.integer(leftMs < 0 ? leftMs : Math.round(leftMs / 1000));
  },
};
