/** Metrics of the background work scheduler. */
import { type Metric, defineMetrics } from './metric.ts';

export const BACKGROUND_PACING_METRICS: readonly Metric[] = defineMetrics({
  torc_foreground_p99_seconds: {
    help: '99th percentile duration of event-loop turns and commits. The series labelled "last" covers the latest 250 ms interval in which the node was active. The series labelled "usual" is the baseline, measured without background work.',
    labels: ['of'],
    read: ({ pacing }) => ({ last: pacing.p99Ms / 1000, usual: pacing.usualMs / 1000 }),
  },
  torc_background_share: {
    help: 'Current limit on each kind of background work, as a fraction of event loop time. For compaction and scrub, it is a fraction of their maximum rate.',
    labels: ['kind'],
    read: ({ pacing }) => pacing.kinds.map(({ kind, share }) => [{ kind }, share] as const),
  },
  torc_background_seconds_total: {
    help: 'Event loop time spent on each kind of background work. Always 0 for compaction and scrub, which run in the worker thread.',
    labels: ['kind'],
    read: ({ pacing }) => pacing.kinds.map(({ kind, workedMs }) => [{ kind }, workedMs / 1000] as const),
  },
});
