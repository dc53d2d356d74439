/** MEMORY PURGE: the runtime looks after that itself. */
import type { Command } from '../../../command.ts';

export const memoryPurge: Command = {
  name: 'memory|purge',
  writes: false,
  arity: 2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '4.0.0',
  summary: 'Does nothing, as there is nothing to hand back.',
  complexity: 'Depends on how much memory is allocated, could be slow',
  syntax: '',
  run(session): void {
    session.reply.ok();
  },
};
