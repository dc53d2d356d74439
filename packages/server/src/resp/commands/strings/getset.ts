/** GETSET key value. */
import type { Command } from '../../command.ts';
import { updateKey, WRITE } from '../../key-access.ts';

export const getset: Command = {
  name: 'getset',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary: 'Sets a key and answers what it was. Its expiry ends.',
  complexity: 'O(1)',
  syntax: 'key value',
  run(session): void {
    const { args, reply } = session;
    let old: Uint8Array | undefined;
    updateKey(session, 1, (current, next) => {
      old = current.live ? current.bytes.slice(current.valueStart, current.valueEnd) : undefined;
      next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, 0);
      return WRITE;
    });
    if (old === undefined) reply.null();
    else reply.bulk(old, 0, old.length);
  },
};
