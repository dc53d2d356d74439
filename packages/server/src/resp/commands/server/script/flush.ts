/** SCRIPT FLUSH [ASYNC | SYNC]: there is nothing to flush. */
import type { Command } from '../../../command.ts';

export const scriptFlush: Command = {
  name: 'script|flush',
  writes: false,
  arity: -2,
  flags: ['noscript'],
  keys: [0, 0, 0],
  group: 'scripting',
  categories: ['scripting'],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.6.0',
  summary: 'Forgets all scripts: there are none.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 3 || (args.count === 3 && !session.isWord(2, 'async') && !session.isWord(2, 'sync'))) {
      return reply.error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
    }
    reply.ok();
  },
};
