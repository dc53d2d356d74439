/** RENAMENX key newkey: only when the new one is not there. */
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';
import { copyKey } from './rename-command.ts';

export const renamenx: Command = {
  name: 'renamenx',
  writes: true,
  arity: 3,
  flags: ['fast'],
  keys: [1, 2, 1],
  keySpecs: [
    { flags: ['RW', 'access', 'delete'], first: 1, last: 0, step: 1 },
    { flags: ['OW', 'insert'], first: 2, last: 0, step: 1 },
  ],
  group: 'generic',
  categories: ['keyspace'],
  since: '1.0.0',
  summary: 'Gives a value another key, if that one has none.',
  complexity: 'O(1)',
  syntax: 'key newkey:key',
  run(session): void {
    const { db, reply } = session;
    if (!readKey(session, 1)) return reply.error('ERR no such key');
    if (readKey(session, 2)) return reply.integer(0);
    copyKey(session, { arg: 1, db }, { arg: 2, db }, true);
    reply.integer(1);
  },
};
