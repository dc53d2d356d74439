/** SLOWLOG RESET. */
import type { Command } from '../../../command.ts';

export const slowlogReset: Command = {
  name: 'slowlog|reset',
  writes: false,
  arity: 2,
  flags: ['admin', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.2.12',
  summary: 'Forgets the slow commands.',
  complexity: 'O(N)',
  syntax: '',
  run(session): void {
    session.info.stats.slowLog.reset();
    session.reply.ok();
  },
};
