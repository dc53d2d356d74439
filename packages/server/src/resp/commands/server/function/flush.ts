/** FUNCTION FLUSH [ASYNC | SYNC]: there is nothing to flush. */
import type { Command } from '../../../command.ts';
import { badSubcommand } from '../../../refusals.ts';

export const functionFlush: Command = {
  name: 'function|flush',
  writes: true,
  arity: -2,
  flags: ['noscript'],
  keys: [0, 0, 0],
  group: 'scripting',
  categories: ['scripting'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '7.0.0',
  summary: 'Forgets all functions: there are none.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 3) {
      return reply.error(badSubcommand(session, 'FUNCTION'));
    }
    if (args.count === 3 && !session.isWord(2, 'async') && !session.isWord(2, 'sync')) {
      return reply.error('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
    }
    reply.ok();
  },
};
