/** Counts the jobs that left the turn, and tells the log of those that failed or took long: a line when it begins, one when it ends. */
import { JobStats } from '../metrics/job-counts.ts';
import type { NodeLog } from './node-log.ts';

/** A memtable is on the disk in well under a second, usually. Other jobs are slowed on purpose. */
const SLOW_FLUSH_MS = 5000;

export class JobWatch {
  readonly stats: JobStats = new JobStats();
  readonly #log: NodeLog;
  /** By kind: failures in a row. */
  readonly #failures = new Map<string, number>();
  #isClosing = false;

  constructor(log: NodeLog) {
    this.#log = log;
  }

  readonly ended = (job: string, tookMs: number, error: Error | undefined): void => {
    // Jobs that run at a stop are told to end.
    if (this.#isClosing) return;
    this.stats.ended(job, tookMs, error !== undefined);
    if (job === 'flush' && tookMs >= SLOW_FLUSH_MS) this.#log.emit('flush-slow', { tookMs: Math.round(tookMs) });
    const failures = this.#failures.get(job) ?? 0;
    if (error === undefined) {
      if (failures > 0) this.#log.emit('job-works', { job, failures });
      this.#failures.delete(job);
      return;
    }
    if (failures === 0) this.#log.emit('job-failed', { job, error: error.message });
    this.#failures.set(job, failures + 1);
  };

  close(): void {
    this.#isClosing = true;
  }
}
