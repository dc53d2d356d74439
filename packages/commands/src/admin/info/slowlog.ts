/** SLOWLOG: reads and clears the slow log. */
import { wrongArity } from '../../errors.ts';
import { clampToSafeInteger } from '../../values/int64.ts';
import type { AdminContainerCommand } from '../admin-server.ts';
import { REDACTED } from './slow-log.ts';

const DEFAULT_COUNT = 10;

export const slowlog: AdminContainerCommand = {
  name: 'slowlog',
  since: '2.2.12',
  summary: 'Inspects the slow log.',
  helpSince: '6.2.0',
  shared: { flags: ['admin', 'loading', 'stale'] },
  subcommands: {
    /** A count of -1 returns all entries. */
    get: {
      tips: ['request_policy:all_nodes', 'nondeterministic_output'],
      summary: 'Returns the most recent slow commands. Their arguments are shown only to a user who may read all keys.',
      complexity: 'O(N)',
      syntax: '[count:integer]',
      run(call): void {
        const { args, server, session, reply } = call;
        const asked = args.count === 3 ? call.int64(2) : DEFAULT_COUNT;
        if (args.count > 3) return reply.error(wrongArity({ name: 'slowlog|get' }));
        if (asked === undefined || asked < -1) return reply.error('ERR count should be greater than or equal to -1');
        const entries = server.stats.slowLog.entries.slice(0, asked === -1 ? undefined : clampToSafeInteger(asked));
        reply.array(entries.length);
        for (const { id, wallMs, tookUs, args: words, address, name } of entries) {
          const shown = session.readsAllData ? [...words] : words.map((word, at) => (at === 0 ? word : REDACTED));
          reply.value([id, Math.floor(wallMs / 1000), Math.round(tookUs), shown, address, name]);
        }
      },
    },
    len: {
      tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
      summary: 'Returns the length of the slow log.',
      run(call): void {
        call.reply.integer(call.server.stats.slowLog.entries.length);
      },
    },
    reset: {
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Clears the slow log.',
      complexity: 'O(N)',
      run(call): void {
        call.server.stats.slowLog.reset();
        // Restart the timing of the current command. Otherwise a delay before the reset, such as a process pause, could
        // make SLOWLOG RESET count as slow and appear in the log that it has just emptied.
        call.server.stats.mark();
        call.reply.ok();
      },
    },
  },
};
