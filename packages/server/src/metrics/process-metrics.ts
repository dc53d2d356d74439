/** Process metrics: identity, start time, CPU, memory and background jobs. */
import { type Metric, defineMetrics, type Sample } from './metric.ts';

export const PROCESS_METRICS: readonly Metric[] = defineMetrics({
  torc_info: {
    help: 'Always 1. The labels identify the process; node and cluster are empty on a standalone node.',
    labels: ['version', 'node', 'cluster'],
    read: ({ info, ring }) => [[{ version: info.version, node: ring?.node ?? '', cluster: ring?.clusterId ?? '' }, 1]],
  },
  torc_ready: {
    help: '1 if the node is ready for clients, as reported by /ready. In a ring, a node is ready only after the reachable members have accepted it.',
    read: ({ isReady }) => Number(isReady),
  },
  torc_start_time_seconds: {
    help: 'Unix time at which the node began to serve. It changes with every restart.',
    read: ({ info }) => info.startedWallMs / 1000,
  },
  torc_last_backup_timestamp_seconds: {
    help: 'Unix time at which torc backup create last reported a complete backup to this node, or 0. In a ring, use the highest value of all members.',
    read: ({ lastBackupMs }) => lastBackupMs / 1000,
  },
  torc_last_recovery_point_timestamp_seconds: {
    help: 'Unix time up to which torc backup follow has saved all writes, as reported to this node, or 0. In a ring, use the highest value of all members.',
    read: ({ lastRecoveryPointMs }) => lastRecoveryPointMs / 1000,
  },
  torc_backup_snapshots: {
    help: 'Snapshots that backups are reading. Each keeps replaced tables on the disk.',
    read: ({ info }) => info.backups.snapshots.count,
  },
  torc_cpu_seconds_total: {
    help: 'CPU time of all threads. The rate can exceed 1, because flushes and compactions run in worker threads.',
    labels: ['mode'],
    read: ({ info }) => info.cpuSeconds(),
  },
  torc_memory_resident_bytes: {
    help: 'Resident memory of the process. Expect the memory budget plus up to 200 MiB, plus connection buffers and scripts.',
    read: ({ info }) => info.residentBytes(),
  },
  torc_memory_used_bytes: {
    help: 'Memory in use: the JavaScript heap plus external buffers such as memtables and caches.',
    read: ({ info }) => info.usedBytes(),
  },
  torc_log_lines_dropped_total: {
    help: 'Log lines dropped because standard error was not writable: its disk was full, or its reader stalled or exited.',
    read: ({ logOutput }) => logOutput?.droppedLines ?? 0,
  },
  torc_jobs_total: {
    help: 'Finished jobs in the worker thread, such as flush, compact, sample, scrub and remove. A job that fails because of a full disk or a worker thread crash is retried.',
    labels: ['kind', 'outcome'],
    read: ({ jobs }) =>
      [...jobs].flatMap(([kind, { done, failed }]): Sample[] => [
        [{ kind, outcome: 'done' }, done],
        [{ kind, outcome: 'failed' }, failed],
      ]),
  },
  torc_job_duration_seconds: {
    help: 'Duration of jobs in the worker thread. Compaction and scrub are rate-limited, and so are flushes while writes arrive slowly.',
    labels: ['kind'],
    durations: ({ jobs }) => [...jobs].map(([kind, counts]) => [{ kind }, counts]),
  },
});
