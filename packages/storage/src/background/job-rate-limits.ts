/**
 * Rate limits for compaction and scrubbing. Each limit is the configured rate multiplied by a fraction that the node's
 * scheduler grants. A compaction that blocks urgent work runs at no less than the configured rate. Flushes have their
 * own rule (`flush-rate.ts`).
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

export type RateLimitedJob = 'compaction' | 'scrub';

/** Returns the fraction of its configured rate that a job may use now, in (0, 1]. */
export type JobRateLimitScaleFunction = (job: RateLimitedJob) => number;

/** Interval between updates of a running job's rate. */
export const RATE_REVIEW_MS = 250;

/**
 * Compaction speeds up as the number of sorted runs grows. With more than `FEW_RUNS` runs, it is guaranteed a fraction
 * of its configured rate that grows with each run. From `MANY_RUNS` on, it has no limit.
 */
const FEW_RUNS = 5;
const MANY_RUNS = 10;

/**
 * A large store always has many runs. While clients are being delayed, the guarantee is therefore limited to this
 * multiple of the write rate, which exceeds the write amplification.
 */
const WRITE_RATE_MULTIPLE = 16;

/** From this `tierBacklog` on, compaction never has a limit. Writes are throttled only beyond it (`pressure.ts`). */
const BEHIND_MERGES = 1.5;

export interface CompactionUrgency {
  readonly runs: number;
  /** See `Compactor.tierBacklog`. */
  readonly tierBacklog: number;
  /** The recent rate at which memtables were filled. */
  readonly writeBytesPerSecond: number;
  /** Whether the disk is full, so that compaction is needed to free space. */
  readonly isDiskFull: boolean;
  /**
   * Whether an urgent operation (a checkpoint, an unpaced drop of a key range, or recording damage) is waiting for the
   * current compaction step to finish.
   */
  readonly isAwaited: boolean;
}

/** Returns the compaction rate limit in bytes per second, or 0 for no limit. */
export function compactionRateLimit(settingBytes: number, share: number, need: CompactionUrgency): number {
  const { runs, isAwaited } = need;
  if (settingBytes === 0 || need.isDiskFull || need.tierBacklog >= BEHIND_MERGES) return 0;
  const yieldsToClients = share < 1 && !isAwaited;
  if (runs >= MANY_RUNS && !yieldsToClients) return 0;
  const forRuns = runs >= MANY_RUNS ? Infinity : (settingBytes * (runs - FEW_RUNS)) / (MANY_RUNS - FEW_RUNS);
  const guaranteed = isAwaited ? settingBytes : Math.min(forRuns, WRITE_RATE_MULTIPLE * need.writeBytesPerSecond);
  return Math.ceil(Math.max(settingBytes * share, guaranteed));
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
