/** APPEND key value: adds to the end of a value. */
import { copyBytes } from '@torc/base/bytes';
import type { Command } from '../../command.ts';
import { updateKey, requireSizes, WRITE } from '../../key-access.ts';

export const append: Command = {
  name: 'append',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'insert'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '2.0.0',
  summary: 'Adds bytes to the end of a value and answers its length.',
  complexity: 'O(1)',
  syntax: 'key value',
  run(session): void {
    const { args, reply } = session;
    const start = args.starts[2] as number;
    const added = (args.ends[2] as number) - start;
    let length = 0;
    updateKey(session, 1, (current, next) => {
      const before = current.live ? current.valueEnd - current.valueStart : 0;
      length = before + added;
      if (before === 0) {
        next.value(args.bytes, start, start + added, current.live ? current.expiresAtMs : 0);
        return WRITE;
      }
      requireSizes(session, 1, length);
      const value = new Uint8Array(length);
      copyBytes(current.bytes, current.valueStart, current.valueEnd, value, 0);
      copyBytes(args.bytes, start, start + added, value, before);
      next.value(value, 0, length, current.expiresAtMs);
      return WRITE;
    });
    reply.integer(length);
  },
};
