/** OBJECT REFCOUNT key. */
import type { Command } from '../../../command.ts';
import { readKey } from '../../../key-access.ts';

export const objectRefcount: Command = {
  name: 'object|refcount',
  writes: false,
  arity: 3,
  flags: ['readonly'],
  keys: [2, 2, 1],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['nondeterministic_output'],
  since: '2.2.3',
  summary: 'Answers 1: no value is shared.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    if (readKey(session, 2)) session.reply.integer(1);
    else session.reply.null();
  },
};
