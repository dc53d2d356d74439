/** LATENCY LATEST. */
import type { Command } from '../../../command.ts';

export const latencyLatest: Command = {
  name: 'latency|latest',
  writes: false,
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
  since: '2.8.13',
  summary: 'Answers the last and the worst spike of each event.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { info, reply } = session;
    const { series } = info.stats.latency;
    reply.array(series.size);
    for (const [event, { samples, worstMs }] of series) {
      const last = samples.at(-1);
      reply.array(4);
      reply.text(event);
      reply.integer(last?.wallSeconds ?? 0);
      reply.integer(last?.latencyMs ?? 0);
      reply.integer(worstMs);
    }
  },
};
