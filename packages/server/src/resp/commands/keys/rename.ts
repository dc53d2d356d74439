/** RENAME key newkey: the value and its expiry, at once. */
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';
import { copyKey, isSameKey } from './rename-command.ts';

export const rename: Command = {
  name: 'rename',
  writes: true,
  arity: 3,
  flags: [],
  keys: [1, 2, 1],
  keySpecs: [
    { flags: ['RW', 'access', 'delete'], first: 1, last: 0, step: 1 },
    { flags: ['OW', 'update'], first: 2, last: 0, step: 1 },
  ],
  group: 'generic',
  categories: ['keyspace'],
  since: '1.0.0',
  summary: 'Gives a value another key, whatever that one had.',
  complexity: 'O(1)',
  syntax: 'key newkey:key',
  run(session): void {
    const { reply } = session;
    const { db } = session;
    const isSame = isSameKey(session, 1, 2);
    const found = isSame ? readKey(session, 1) : copyKey(session, { arg: 1, db }, { arg: 2, db }, true);
    if (found) reply.ok();
    else reply.error('ERR no such key');
  },
};
