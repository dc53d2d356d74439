/** UNLINK key [key …]: DEL. Here no delete frees memory in the turn. */
import type { Command } from '../../command.ts';
import { removeKey } from '../../key-access.ts';

export const unlink: Command = {
  name: 'unlink',
  writes: true,
  arity: -2,
  flags: ['fast'],
  keys: [1, -1, 1],
  keySpecs: [{ flags: ['RM', 'delete'], first: 1, last: -1, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '4.0.0',
  summary: 'Deletes keys, as DEL does.',
  complexity: 'O(1)',
  syntax: 'key ...',
  run(session): void {
    let removed = 0;
    for (let at = 1; at < session.args.count; at += 1) if (removeKey(session, at)) removed += 1;
    session.reply.integer(removed);
  },
};
