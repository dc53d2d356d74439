/** MSETNX key value [key value …]: only when none of the keys is there. */
import { writePairs } from './mset.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';
import { readKey } from '../../key-access.ts';

export const msetnx: Command = {
  name: 'msetnx',
  writes: true,
  arity: -3,
  flags: ['denyoom'],
  keys: [1, -1, 2],
  keySpecs: [{ flags: ['OW', 'insert'], first: 1, last: -1, step: 2 }],
  group: 'string',
  categories: ['string'],
  tips: ['request_policy:multi_shard', 'response_policy:agg_min'],
  since: '1.0.1',
  summary: 'Sets several keys, if none of them is there.',
  complexity: 'O(N)',
  syntax: '{key value} ...',
  run(session): void {
    const { args, reply } = session;
    if (args.count % 2 === 0) return reply.error(wrongArity(msetnx));
    for (let at = 1; at < args.count; at += 2) if (readKey(session, at)) return reply.integer(0);
    writePairs(session);
    reply.integer(1);
  },
};
