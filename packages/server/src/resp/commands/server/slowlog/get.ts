/** SLOWLOG GET [count]: -1 for all. */
import type { Command } from '../../../command.ts';
import { wrongArity } from '../../../dispatch.ts';
import { clampToSafe } from '../../../values/int64.ts';

const DEFAULT_COUNT = 10;

export const slowlogGet: Command = {
  name: 'slowlog|get',
  writes: false,
  arity: -2,
  flags: ['admin', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['request_policy:all_nodes', 'nondeterministic_output'],
  since: '2.2.12',
  summary: 'Answers the last slow commands.',
  complexity: 'O(N)',
  syntax: '[count:integer]',
  run(session): void {
    const { args, info, reply } = session;
    const asked = args.count === 3 ? session.int64(2) : DEFAULT_COUNT;
    if (args.count > 3) return reply.error(wrongArity(slowlogGet));
    if (asked === undefined || asked < -1) return reply.error('ERR count should be greater than or equal to -1');
    const entries = info.stats.slowLog.entries.slice(0, asked === -1 ? undefined : clampToSafe(asked));
    reply.array(entries.length);
    for (const entry of entries) {
      reply.array(6);
      reply.integer(entry.id);
      reply.integer(Math.floor(entry.wallMs / 1000));
      reply.integer(Math.round(entry.tookUs));
      reply.array(entry.args.length);
      for (const arg of entry.args) reply.bulk(arg, 0, arg.length);
      reply.text(entry.address);
      reply.text(entry.name);
    }
  },
};
