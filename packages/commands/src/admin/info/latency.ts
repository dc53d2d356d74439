/** LATENCY: latency spikes and histograms. */
import type { AdminContainerCommand } from '../admin-server.ts';
import type { LatencyEvents } from './latency-events.ts';

export const latency: AdminContainerCommand = {
  name: 'latency',
  since: '2.8.13',
  summary: 'Inspects latency.',
  helpSince: '2.8.13',
  shared: {
    flags: ['admin', 'noscript', 'loading', 'stale'],
    tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
  },
  subcommands: {
    doctor: {
      summary: 'Summarizes the latency spikes, and the stalls of the event loop with their causes.',
      run(call): void {
        const { stats, node } = call.server;
        const { stalls } = stats.latency;
        call.reply.verbatim(spikesReport(stats.latency) + (stalls.isRecording ? stalls.report(node.wallMs()) : ''));
      },
    },
    histogram: {
      since: '7.0.0',
      summary: 'Returns latency histograms of commands.',
      complexity: 'O(N)',
      syntax: '[command ...]',
      run(call): void {
        const { args, server, reply } = call;
        const asked = new Set<string>();
        for (let at = 2; at < args.count; at += 1) asked.add(call.text(at).toLowerCase());
        const rows = [...server.stats.counts].filter(
          ([{ name }, { timedCalls }]) =>
            timedCalls > 0 && (asked.size === 0 || asked.has(name) || asked.has(name.split('|', 1)[0] ?? '')),
        );
        reply.map(rows.length);
        for (const [{ name }, { timedCalls, histogram }] of rows) {
          reply.text(name);
          reply.value({ calls: timedCalls, histogram_usec: buckets(histogram) });
        }
      },
    },
    history: {
      summary: 'Returns the latency spikes of an event.',
      syntax: 'event',
      run(call): void {
        const samples = call.server.stats.latency.series.get(call.text(2))?.samples ?? [];
        call.reply.value(samples.map(({ wallSeconds, latencyMs }) => [wallSeconds, latencyMs]));
      },
    },
    latest: {
      summary: 'Returns the latest and the highest latency spike of each event.',
      run(call): void {
        const { server, reply } = call;
        const { series } = server.stats.latency;
        reply.array(series.size);
        for (const [event, { samples, worstMs }] of series) {
          const last = samples.at(-1);
          reply.value([event, last?.wallSeconds ?? 0, last?.latencyMs ?? 0, worstMs]);
        }
      },
    },
    reset: {
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Clears the latency spikes of the given events, or of all events.',
      syntax: '[event ...]',
      run(call): void {
        const { args, server, reply } = call;
        const events: string[] = [];
        for (let at = 2; at < args.count; at += 1) events.push(call.text(at));
        reply.integer(server.stats.latency.reset(events));
      },
    },
  },
};

function spikesReport({ series, thresholdMs }: LatencyEvents): string {
  if (thresholdMs === 0) {
    return 'The latency monitor is off: CONFIG SET latency-monitor-threshold <milliseconds> turns it on.\n';
  }
  const lines = [...series].map(
    ([event, { samples, worstMs }]) => `${event}: ${samples.length} spikes recorded, maximum ${worstMs} ms.\n`,
  );
  return lines.length === 0 ? `No spike of ${thresholdMs} ms or more was seen.\n` : lines.join('');
}

/** Maps the upper bound of each non-empty bucket, in microseconds, to the cumulative number of calls. */
function buckets(histogram: Float64Array): Map<number, number> {
  const steps: [number, number][] = [];
  let sum = 0;
  histogram.forEach((calls, i) => {
    sum += calls;
    if (calls > 0) steps.push([2 ** i, sum]);
  });
  return new Map(steps);
}
