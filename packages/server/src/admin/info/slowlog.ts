/** SLOWLOG: the last slow commands. */
import { wrongArity } from '@torc/commands/errors';
import { clampToSafe } from '@torc/commands/values/int64';
import type { Container } from '@torc/commands/table/row';

const DEFAULT_COUNT = 10;

export const slowlog: Container = {
  name: 'slowlog',
  since: '2.2.12',
  summary: 'Inspects the slow log.',
  helpSince: '6.2.0',
  shared: { flags: ['admin', 'loading', 'stale'] },
  subcommands: {
    /** SLOWLOG GET [count]: -1 for all. */
    get: {
      tips: ['request_policy:all_nodes', 'nondeterministic_output'],
      summary: 'Returns the last slow commands.',
      complexity: 'O(N)',
      syntax: '[count:integer]',
      run(session): void {
        const { args, info, reply } = session;
        const asked = args.count === 3 ? session.int64(2) : DEFAULT_COUNT;
        if (args.count > 3) return reply.error(wrongArity({ name: 'slowlog|get' }));
        if (asked === undefined || asked < -1) return reply.error('ERR count should be greater than or equal to -1');
        const entries = info.stats.slowLog.entries.slice(0, asked === -1 ? undefined : clampToSafe(asked));
        reply.array(entries.length);
        for (const { id, wallMs, tookUs, args: words, address, name } of entries) {
          reply.value([id, Math.floor(wallMs / 1000), Math.round(tookUs), [...words], address, name]);
        }
      },
    },
    len: {
      tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
      summary: 'Returns the length of the slow log.',
      run(session): void {
        session.reply.integer(session.info.stats.slowLog.entries.length);
      },
    },
    reset: {
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Clears the slow log.',
      complexity: 'O(N)',
      run(session): void {
        session.info.stats.slowLog.reset();
        session.reply.ok();
      },
    },
  },
};
