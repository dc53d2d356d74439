/** PTTL key: what is left to live, in milliseconds. */
import type { Command } from '../../command.ts';
import { remainingMs } from '../../values/expiry.ts';

export const pttl: Command = {
  name: 'pttl',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['nondeterministic_output'],
  since: '2.6.0',
  summary: 'Answers the milliseconds until a key expires: -1 for never, -2 when it is not there.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    session.reply.integer(remainingMs(session));
  },
};
