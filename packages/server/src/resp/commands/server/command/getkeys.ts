/** COMMAND GETKEYS command [argument …]. */
import { askedKeys } from '../asked-keys.ts';
import type { Command } from '../../../command.ts';

export const commandGetkeys: Command = {
  name: 'command|getkeys',
  writes: false,
  arity: -4,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  since: '2.8.13',
  summary: 'Answers which arguments of a command are keys.',
  complexity: 'O(N)',
  syntax: '',
  run(session): void {
    const { args, reply } = session;
    const found = askedKeys(session);
    if (typeof found === 'string') return reply.error(found);
    reply.array(found.length);
    for (const { arg } of found) reply.bulk(args.bytes, args.starts[arg] as number, args.ends[arg] as number);
  },
};
