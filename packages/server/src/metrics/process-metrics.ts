/** Metrics of the process: what it is, how long it has run, memory, the event loop, the work beside it. */
import type { Metric, Sample } from './metric.ts';

export const PROCESS_METRICS: readonly Metric[] = [
  {
    name: 'torc_info',
    type: 'gauge',
    help: 'Always 1. Its labels say what runs here; node and cluster are empty on a node that is alone.',
    labels: ['version', 'node', 'cluster'],
    read: ({ info, ring }) => [[{ version: info.version, node: ring?.node ?? '', cluster: ring?.clusterId ?? '' }, 1]],
  },
  {
    name: 'torc_ready',
    type: 'gauge',
    help: 'Whether clients may be sent here, as /ready answers: 1 when it serves and, in a ring, those it reaches have taken it in.',
    read: ({ isReady }) => Number(isReady),
  },
  {
    name: 'torc_start_time_seconds',
    type: 'gauge',
    help: 'When it began to serve, in seconds since 1970. It changes with every restart.',
    read: ({ info }) => info.startedWallMs / 1000,
  },
  {
    name: 'torc_cpu_seconds_total',
    type: 'counter',
    help: 'CPU time of all threads. More than one second a second means that flushes and compactions work beside the event loop.',
    labels: ['mode'],
    read: ({ info }) => {
      const { user, system } = info.cpuSeconds();
      return [
        [{ mode: 'user' }, user],
        [{ mode: 'system' }, system],
      ];
    },
  },
  {
    name: 'torc_memory_resident_bytes',
    type: 'gauge',
    help: 'Memory that the process holds. Expect the budget and up to 200 MiB, and what connections take besides.',
    read: ({ info }) => info.residentBytes(),
  },
  {
    name: 'torc_memory_used_bytes',
    type: 'gauge',
    help: 'Memory in use by the runtime: its heap, and what that holds outside, such as memtables and caches.',
    read: ({ info }) => info.usedBytes(),
  },
  {
    name: 'torc_event_loop_lag_seconds',
    type: 'histogram',
    help: 'How late the event loop was, at twenty looks a second. Every client waits that long.',
    read: ({ lags }) => [[{}, lags]],
  },
  {
    name: 'torc_jobs_total',
    type: 'counter',
    help: 'Jobs in the worker thread that ended: flush, compact, scrub, remove. One that failed for want of room or of a worker is tried again.',
    labels: ['kind', 'outcome'],
    read: ({ jobs }) =>
      [...jobs.counts].flatMap(([kind, { done, failed }]): Sample[] => [
        [{ kind, outcome: 'done' }, done],
        [{ kind, outcome: 'failed' }, failed],
      ]),
  },
  {
    name: 'torc_job_duration_seconds',
    type: 'histogram',
    help: 'How long jobs in the worker thread took. Compactions and the scrub are slowed on purpose; flushes are not.',
    labels: ['kind'],
    read: ({ jobs }) => [...jobs.counts].map(([kind, counts]) => [{ kind }, counts]),
  },
];
