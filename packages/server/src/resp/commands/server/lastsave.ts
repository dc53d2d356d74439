/** LASTSAVE. */
import type { Command } from '../../command.ts';

export const lastsave: Command = {
  name: 'lastsave',
  writes: false,
  arity: 1,
  flags: ['loading', 'stale', 'fast'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output'],
  since: '1.0.0',
  summary: 'Answers when SAVE or BGSAVE last succeeded, or the process began: seconds of Unix time.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.reply.integer(Math.floor(session.info.saves.lastMs / 1000));
  },
};
