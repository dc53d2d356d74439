/** GET key. */
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';

export const get: Command = {
  name: 'get',
  writes: false,
  arity: 2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary: 'Answers the value of a key.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const { reply, view } = session;
    if (readKey(session, 1)) reply.bulk(view.bytes, view.valueStart, view.valueEnd, view.words);
    else reply.null();
  },
};
