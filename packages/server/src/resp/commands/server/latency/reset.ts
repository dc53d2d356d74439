/** LATENCY RESET [event …]. */
import type { Command } from '../../../command.ts';

export const latencyReset: Command = {
  name: 'latency|reset',
  writes: false,
  arity: -2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.8.13',
  summary: 'Forgets the spikes of events, or of all.',
  complexity: 'O(1)',
  syntax: '[event ...]',
  run(session): void {
    const { args, info, reply } = session;
    const events: string[] = [];
    for (let at = 2; at < args.count; at += 1) events.push(session.text(at));
    reply.integer(info.stats.latency.reset(events));
  },
};
