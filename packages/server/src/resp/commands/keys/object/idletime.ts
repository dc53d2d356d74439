/** OBJECT IDLETIME key. */
import { wallMsOf } from '@torc/base/record/dot';
import type { Command } from '../../../command.ts';
import { readKey, stampOfKey } from '../../../key-access.ts';

export const objectIdletime: Command = {
  name: 'object|idletime',
  writes: false,
  arity: 3,
  flags: ['readonly'],
  keys: [2, 2, 1],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['nondeterministic_output'],
  since: '2.2.3',
  summary: 'Answers the seconds since the value was written; reads are not noted.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const { node, reply } = session;
    if (!readKey(session, 2)) return reply.null();
    reply.integer(Math.max(0, Math.floor((node.wallMs() - wallMsOf(stampOfKey(session, 2))) / 1000)));
  },
};
