/** SETNX key value. */
import type { Command } from '../../command.ts';
import { updateKey, KEEP, WRITE } from '../../key-access.ts';

export const setnx: Command = {
  name: 'setnx',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['OW', 'insert'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary: 'Sets a key if it is not there.',
  complexity: 'O(1)',
  syntax: 'key value',
  run(session): void {
    const { args, reply } = session;
    const wrote = updateKey(session, 1, (current, next) => {
      if (current.live) return KEEP;
      next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, 0);
      return WRITE;
    });
    reply.integer(wrote ? 1 : 0);
  },
};
