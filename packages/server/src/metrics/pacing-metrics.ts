/** Metrics of the scheduler of background work. */
import { type Metric, metricsOf } from './metric.ts';

export const PACING_METRICS: readonly Metric[] = metricsOf({
  torc_foreground_p99_seconds: {
    help: 'The p99 of turns and commits in the last quarter second that had any, and its usual value without background work.',
    labels: ['of'],
    read: ({ pacing }) => [
      [{ of: 'last' }, pacing.p99Ms / 1000],
      [{ of: 'usual' }, pacing.usualMs / 1000],
    ],
  },
  torc_background_share: {
    help: 'The share that a kind of background work may take now: of the event loop, or of its rate for compaction and scrub.',
    labels: ['kind'],
    read: ({ pacing }) => pacing.kinds.map(({ kind, share }) => [{ kind }, share] as const),
  },
  torc_background_seconds_total: {
    help: 'Time that paced background work took in the event loop. Compaction and scrub take none: they run in the worker.',
    labels: ['kind'],
    read: ({ pacing }) => pacing.kinds.map(({ kind, workedMs }) => [{ kind }, workedMs / 1000] as const),
  },
});
