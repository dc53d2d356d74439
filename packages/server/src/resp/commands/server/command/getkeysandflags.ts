/** COMMAND GETKEYSANDFLAGS command [argument …]. */
import { askedKeys } from '../asked-keys.ts';
import type { Command } from '../../../command.ts';

export const commandGetkeysandflags: Command = {
  name: 'command|getkeysandflags',
  writes: false,
  arity: -4,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  since: '7.0.0',
  summary: 'Answers which arguments of a command are keys, and what it does with them.',
  complexity: 'O(N)',
  syntax: '',
  run(session): void {
    const { args, reply } = session;
    const found = askedKeys(session);
    if (typeof found === 'string') return reply.error(found);
    reply.array(found.length);
    for (const { arg, flags } of found) {
      reply.array(2);
      reply.bulk(args.bytes, args.starts[arg] as number, args.ends[arg] as number);
      reply.set(flags.length);
      for (const flag of flags) reply.status(flag);
    }
  },
};
