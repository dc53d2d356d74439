/** PING [message]: is anybody there. */
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const ping: Command = {
  name: 'ping',
  writes: false,
  arity: -1,
  flags: ['fast'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '1.0.0',
  summary: 'Answers PONG, or the message.',
  complexity: 'O(1)',
  syntax: '[message]',
  run(session): void {
    const { args, reply } = session;
    if (args.count === 1) reply.status('PONG');
    else if (args.count === 2) reply.bulk(args.bytes, args.starts[1] as number, args.ends[1] as number);
    else reply.error(wrongArity(ping));
  },
};
