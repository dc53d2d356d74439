/** EXISTS key [key …]. */
import type { Command } from '../../command.ts';
import { readKey } from '../../key-access.ts';

export const exists: Command = {
  name: 'exists',
  writes: false,
  arity: -2,
  flags: ['readonly', 'fast'],
  keys: [1, -1, 1],
  keySpecs: [{ flags: ['RO'], first: 1, last: -1, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Answers how many of the keys are there; a key named twice counts twice.',
  complexity: 'O(N)',
  syntax: 'key ...',
  run(session): void {
    let found = 0;
    for (let at = 1; at < session.args.count; at += 1) if (readKey(session, at)) found += 1;
    session.reply.integer(found);
  },
};
