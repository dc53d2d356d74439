/** LATENCY DOCTOR: in a sentence. */
import type { Command } from '../../../command.ts';

export const latencyDoctor: Command = {
  name: 'latency|doctor',
  writes: false,
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
  since: '2.8.13',
  summary: 'Says what the latency monitor has seen.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { series, thresholdMs } = session.info.stats.latency;
    if (thresholdMs === 0) {
      return session.reply.verbatim(
        'The latency monitor is off: CONFIG SET latency-monitor-threshold <milliseconds> turns it on.\n',
      );
    }
    const lines = [...series].map(
      ([event, { samples, worstMs }]) => `${event}: ${samples.length} spikes kept, the worst ${worstMs} ms.\n`,
    );
    session.reply.verbatim(lines.length === 0 ? `No spike of ${thresholdMs} ms or more was seen.\n` : lines.join(''));
  },
};
