/** SLOWLOG LEN. */
import type { Command } from '../../../command.ts';

export const slowlogLen: Command = {
  name: 'slowlog|len',
  writes: false,
  arity: 2,
  flags: ['admin', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
  since: '2.2.12',
  summary: 'Answers how many slow commands are kept.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.reply.integer(session.info.stats.slowLog.entries.length);
  },
};
