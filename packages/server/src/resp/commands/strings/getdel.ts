/** GETDEL key. */
import type { Command } from '../../command.ts';
import { updateKey, KEEP, WRITE } from '../../key-access.ts';

export const getdel: Command = {
  name: 'getdel',
  writes: true,
  arity: 2,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'delete'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '6.2.0',
  summary: 'Deletes a key and answers what it was.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const { reply } = session;
    let old: Uint8Array | undefined;
    updateKey(session, 1, (current, next) => {
      if (!current.live) return KEEP;
      old = current.bytes.slice(current.valueStart, current.valueEnd);
      next.deletion();
      return WRITE;
    });
    if (old === undefined) reply.null();
    else reply.bulk(old, 0, old.length);
  },
};
