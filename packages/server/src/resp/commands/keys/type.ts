/** TYPE key: there is one type. */
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';

export const type: Command = {
  name: 'type',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '1.0.0',
  summary: 'Answers `string`, or `none` when there is no value.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    session.reply.status(readKey(session, 1) ? 'string' : 'none');
  },
};
