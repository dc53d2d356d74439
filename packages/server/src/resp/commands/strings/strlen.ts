/** STRLEN key. */
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';

export const strlen: Command = {
  name: 'strlen',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '2.2.0',
  summary: 'Answers the length of a value in bytes: 0 when there is none.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const { reply, view } = session;
    reply.integer(readKey(session, 1) ? view.valueEnd - view.valueStart : 0);
  },
};
