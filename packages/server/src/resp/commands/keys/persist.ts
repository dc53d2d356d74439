/** PERSIST key. */
import type { Command } from '../../command.ts';
import { updateKey, KEEP, WRITE } from '../../key-access.ts';

export const persist: Command = {
  name: 'persist',
  writes: true,
  arity: 2,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  since: '2.2.0',
  summary: 'Ends the expiry of a key.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const wrote = updateKey(session, 1, (current, next) => {
      if (!current.live || current.expiresAtMs === 0) return KEEP;
      const value = current.bytes.slice(current.valueStart, current.valueEnd);
      next.value(value, 0, value.length, 0);
      return WRITE;
    });
    session.reply.integer(wrote ? 1 : 0);
  },
};
