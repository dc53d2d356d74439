/** Event loop metrics: lag, stalls by cause, turns, and allocation on the JavaScript heap. */
import { performance } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import type { StallTotals } from '@torc/commands/admin/info/stall-log';
import { STALL_CAUSES } from '../stalls/stall-recorder.ts';
import { type Metric, defineMetrics, type Sample } from './metric.ts';

export const EVENT_LOOP_METRICS: readonly Metric[] = defineMetrics({
  torc_event_loop_lag_seconds: {
    help: 'Event loop delay, sampled 20 times per second under load. It adds to the latency of every client.',
    durations: ({ lags }) => [[{}, lags]],
  },
  torc_event_loop_stalls_total: {
    help: 'Stalls of the event loop over 5 ms, by the cause with the largest part in each. The runbook explains the causes.',
    labels: ['cause'],
    read: ({ info }) => byCause(info.stats.latency.stalls.sinceStart, ({ count }) => count),
  },
  torc_event_loop_stall_seconds_total: {
    help: 'Time in stalls of the event loop. A stall with several causes is split among them.',
    labels: ['cause'],
    read: ({ info }) => byCause(info.stats.latency.stalls.sinceStart, ({ totalMs }) => totalMs / 1000),
  },
  torc_event_loop_longest_stall_seconds: {
    help: 'The longest stall since the start or LATENCY RESET, by the cause with the largest part in it.',
    labels: ['cause'],
    read: ({ info }) => byCause(info.stats.latency.stalls.sinceReset, ({ longestMs }) => longestMs / 1000),
  },
  torc_event_loop_turns_total: {
    help: 'Turns of the event loop. Requests in the same turn share syncs and messages.',
    read: () => performance.nodeTiming.uvMetricsInfo.loopCount,
  },
  torc_heap_allocated_bytes_total: {
    help: 'Bytes allocated on the JavaScript heap of the main thread. The rate determines how often garbage is collected.',
    read: () => getHeapStatistics().total_allocated_bytes,
  },
});

function byCause(totals: ReadonlyMap<string, StallTotals>, valueOf: (totals: StallTotals) => number): Sample[] {
  return STALL_CAUSES.map((cause) => {
    const ofCause = totals.get(cause);
    return [{ cause }, ofCause === undefined ? 0 : valueOf(ofCause)];
  });
}
