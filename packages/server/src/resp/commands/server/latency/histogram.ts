/** LATENCY HISTOGRAM [command …]. */
import type { Command } from '../../../command.ts';
import type { Session } from '../../../session.ts';

export const latencyHistogram: Command = {
  name: 'latency|histogram',
  writes: false,
  arity: -2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
  since: '7.0.0',
  summary: 'Answers how long the calls of commands took.',
  complexity: 'O(N)',
  syntax: '[command ...]',
  run(session): void {
    const { args, info, reply } = session;
    const asked = new Set<string>();
    for (let at = 2; at < args.count; at += 1) asked.add(session.text(at).toLowerCase());
    const rows = [...info.stats.counts].filter(
      ([{ name }, { calls }]) =>
        calls > 0 && (asked.size === 0 || asked.has(name) || asked.has(name.split('|', 1)[0] ?? '')),
    );
    reply.map(rows.length);
    for (const [{ name }, { calls, histogram }] of rows) {
      reply.text(name);
      reply.map(2);
      reply.text('calls');
      reply.integer(calls);
      reply.text('histogram_usec');
      answerBuckets(session, histogram);
    }
  },
};

/** Calls that took at most so many microseconds, from the first bucket that has one to where all are counted. */
function answerBuckets({ reply }: Session, histogram: Float64Array): void {
  const steps: [number, number][] = [];
  let sum = 0;
  histogram.forEach((calls, i) => {
    sum += calls;
    if (calls > 0) steps.push([2 ** i, sum]);
  });
  reply.map(steps.length);
  for (const [tookUs, calls] of steps) {
    reply.integer(tookUs);
    reply.integer(calls);
  }
}
