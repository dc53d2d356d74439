/** SLOWLOG: the last slow commands. */
import { wrongArity } from '../../dispatch.ts';
import { clampToSafe } from '../../values/int64.ts';
import type { Row, Container } from '../../table/row.ts';

const DEFAULT_COUNT = 10;

/** SLOWLOG GET [count]: -1 for all. */
const slowlogGet: Row = {
  name: 'slowlog|get',
  arity: -2,
  flags: ['admin', 'loading', 'stale'],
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
    for (const { id, wallMs, tookUs, args: words, address, name } of entries) {
      reply.value([id, Math.floor(wallMs / 1000), Math.round(tookUs), [...words], address, name]);
    }
  },
};

const slowlogLen: Row = {
  name: 'slowlog|len',
  arity: 2,
  flags: ['admin', 'loading', 'stale'],
  tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
  since: '2.2.12',
  summary: 'Answers how many slow commands are kept.',
  run(session): void {
    session.reply.integer(session.info.stats.slowLog.entries.length);
  },
};

const slowlogReset: Row = {
  name: 'slowlog|reset',
  arity: 2,
  flags: ['admin', 'loading', 'stale'],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.2.12',
  summary: 'Forgets the slow commands.',
  complexity: 'O(N)',
  run(session): void {
    session.info.stats.slowLog.reset();
    session.reply.ok();
  },
};

export const slowlog: Container = {
  name: 'slowlog',
  arity: -2,
  since: '2.2.12',
  summary: 'Tells which commands were slow.',
  helpSince: '6.2.0',
  subcommands: [slowlogGet, slowlogLen, slowlogReset],
};
