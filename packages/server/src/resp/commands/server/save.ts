/** SAVE: a checkpoint, in the data directory. */
import type { Command } from '../../command.ts';

export const RUNNING = 'ERR Background save already in progress';

export const save: Command = {
  name: 'save',
  writes: false,
  arity: 1,
  flags: ['admin', 'noscript', 'no_async_loading', 'no_multi'],
  keys: [0, 0, 0],
  group: 'server',
  since: '1.0.0',
  summary: 'Writes a consistent copy of everything acknowledged, and answers when it is there.',
  complexity: 'O(N)',
  syntax: '',
  comesAfterAll: true,
  begin: ({ info }) => (info.saves.isRunning ? Promise.resolve(RUNNING) : info.saves.save()),
  run(session): void {
    if (session.brought === RUNNING) session.reply.error(RUNNING);
    else session.reply.ok();
  },
};
