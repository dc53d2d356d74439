/** BGSAVE [SCHEDULE]: as SAVE, answered when it has begun. */
import { RUNNING } from './save.ts';
import { type Command, SYNTAX_ERROR } from '../../command.ts';

export const bgsave: Command = {
  name: 'bgsave',
  writes: false,
  arity: -1,
  flags: ['admin', 'noscript', 'no_async_loading'],
  keys: [0, 0, 0],
  group: 'server',
  since: '1.0.0',
  summary: 'Begins to write a consistent copy of everything acknowledged.',
  complexity: 'O(1)',
  syntax: '[SCHEDULE]',
  comesAfterAll: true,
  run(session): void {
    const { args, info, reply } = session;
    if (args.count > 2 || (args.count === 2 && !session.isWord(1, 'schedule'))) return reply.error(SYNTAX_ERROR);
    if (info.saves.isRunning) return reply.error(RUNNING);
    // How it went is told by INFO: rdb_last_bgsave_status.
    info.saves.save().catch(() => undefined);
    reply.status('Background saving started');
  },
};
