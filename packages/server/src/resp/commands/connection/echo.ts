/** ECHO message. */
import type { Command } from '../../command.ts';

export const echo: Command = {
  name: 'echo',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale', 'fast'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '1.0.0',
  summary: 'Answers the message.',
  complexity: 'O(1)',
  syntax: 'message',
  run(session): void {
    const { args, reply } = session;
    reply.bulk(args.bytes, args.starts[1] as number, args.ends[1] as number);
  },
};
