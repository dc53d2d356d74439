/** CONFIG REWRITE: there is no file to write. */
import type { Command } from '../../../command.ts';

export const configRewrite: Command = {
  name: 'config|rewrite',
  writes: false,
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  since: '2.8.0',
  summary: 'Answers that there is no configuration file: a node changes none, and its settings are those of its start.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.reply.error('ERR The server is running without a config file');
  },
};
