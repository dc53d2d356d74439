/** DEL key [key …]. */
import type { Command } from '../../command.ts';
import { removeKey } from '../../key-access.ts';

export const del: Command = {
  name: 'del',
  writes: true,
  arity: -2,
  flags: [],
  keys: [1, -1, 1],
  keySpecs: [{ flags: ['RM', 'delete'], first: 1, last: -1, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Deletes keys and answers how many there were.',
  complexity: 'O(N)',
  syntax: 'key ...',
  run(session): void {
    let removed = 0;
    for (let at = 1; at < session.args.count; at += 1) if (removeKey(session, at)) removed += 1;
    session.reply.integer(removed);
  },
};
