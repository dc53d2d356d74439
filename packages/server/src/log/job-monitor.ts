/** Counts background jobs and logs slow flushes. For a series of failures, logs the first one and the next success. */
import { DurationHistogram } from '@torc/base/duration-histogram';
import { JOB_KINDS } from '@torc/storage/jobs/job-codec';
import type { NodeLog } from './node-log.ts';

/**
 * A memtable flush that takes longer than this is logged; it normally takes well under a second. Other jobs are
 * rate-limited and may run long, so they have no such threshold.
 */
const SLOW_FLUSH_MS = 5000;

export class JobCountsAndDurations extends DurationHistogram {
  done = 0;
  failed = 0;
  failedInARow = 0;
}

export class BackgroundJobMonitor {
  /**
   * Counters for each kind of job. All are present from the start with value 0, because Prometheus detects no increase
   * in a series whose first sample is above 0.
   */
  readonly stats: Map<string, JobCountsAndDurations> = new Map(
    JOB_KINDS.map((kind) => [kind, new JobCountsAndDurations()]),
  );
  readonly #log: NodeLog;
  #isClosing = false;

  constructor(log: NodeLog) {
    this.#log = log;
  }

  readonly ended = (job: string, tookMs: number, error: Error | undefined): void => {
    // Jobs are aborted during shutdown, which is not a failure.
    if (this.#isClosing) return;
    const counts = this.stats.getOrInsertComputed(job, () => new JobCountsAndDurations());
    counts.observe(tookMs * 1000);
    counts[error === undefined ? 'done' : 'failed'] += 1;
    if (job === 'flush' && tookMs >= SLOW_FLUSH_MS) this.#log.emit('flush-slow', { tookMs: Math.round(tookMs) });
    const failures = counts.failedInARow;
    counts.failedInARow = error === undefined ? 0 : failures + 1;
    if (error === undefined && failures > 0) this.#log.emit('job-works', { job, failures });
    if (error !== undefined && failures === 0) this.#log.emit('job-failed', { job, error: error.message });
  };

  close(): void {
    this.#isClosing = true;
  }
}
