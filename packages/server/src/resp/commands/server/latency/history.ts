/** LATENCY HISTORY event. */
import type { Command } from '../../../command.ts';

export const latencyHistory: Command = {
  name: 'latency|history',
  writes: false,
  arity: 3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
  since: '2.8.13',
  summary: 'Answers the spikes of an event.',
  complexity: 'O(1)',
  syntax: 'event',
  run(session): void {
    const { info, reply } = session;
    const samples = info.stats.latency.series.get(session.text(2))?.samples ?? [];
    reply.array(samples.length);
    for (const { wallSeconds, latencyMs } of samples) {
      reply.array(2);
      reply.integer(wallSeconds);
      reply.integer(latencyMs);
    }
  },
};
