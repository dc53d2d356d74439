/**
 * Rate limits for compaction and scrubbing. Each limit is the configured rate multiplied by a fraction that the node's
 * scheduler grants. A compaction that blocks other work runs at no less than the configured rate. Flushes have their
 * own rule (`flush-rate.ts`).
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

export type RateLimitedJob = 'compaction' | 'scrub';

/** Returns the fraction of its configured rate that a job may use now, in (0, 1]. */
export type JobRateLimitScaleFunction = (job: RateLimitedJob) => number;

/** Interval between updates of a running job's rate. */
export const RATE_REVIEW_MS = 250;

/**
 * Compaction speeds up as the number of sorted runs grows. With more than `FEW_RUNS` runs, compaction is guaranteed a
 * minimum fraction of its configured rate, and that fraction grows with each additional run. With `BEHIND_RUNS` or more
 * runs, compaction has no rate limit. Client writes are throttled only with more runs than that (`pressure.ts`).
 */
const FEW_RUNS = 5;
const BEHIND_RUNS = 10;

export interface CompactionUrgency {
  readonly runs: number;
  /** Whether the disk is full, so that compaction is needed to free space. */
  readonly isDiskFull: boolean;
  /**
   * Whether another operation (a checkpoint, dropping a key range, or recording damage) is waiting for the current
   * compaction step to finish.
   */
  readonly isAwaited: boolean;
}

/** Returns the compaction rate limit in bytes per second, or 0 for no limit. */
export function compactionRateLimit(settingBytes: number, share: number, need: CompactionUrgency): number {
  if (need.runs >= BEHIND_RUNS || need.isDiskFull) return 0;
  const leastShare = need.isAwaited ? 1 : (need.runs - FEW_RUNS) / (BEHIND_RUNS - FEW_RUNS);
  return Math.ceil(settingBytes * Math.max(share, leastShare));
}

export class JobRateLimits {
  /**
   * Callback through which the node's scheduler tells each job what fraction of its configured rate to use. If
   * undefined, jobs keep their initial rates.
   */
  share: JobRateLimitScaleFunction | undefined;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs a job. Before the job starts, and periodically until it finishes, calls `setRate` with the fraction of its
   * configured rate that the job may use.
   */
  async pace<R>(job: RateLimitedJob, setRate: (share: number) => void, run: () => Promise<R>): Promise<R> {
    let timer: Timer | undefined;
    const review = (): void => {
      setRate(this.share?.(job) ?? 1);
      if (this.share !== undefined) timer = this.#clock.setTimer(RATE_REVIEW_MS, review);
    };
    review();
    try {
      return await run();
    } finally {
      timer?.cancel();
    }
  }
}
