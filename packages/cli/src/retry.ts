/** Retries after transient failures. The caller decides which errors are transient, and how a final one is reported. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface RetryPolicy {
  /** The pause before each retry. */
  readonly pausesMs: readonly number[];
  /**
   * With a time limit, the last pause is repeated until that time has passed since the first attempt began. Without
   * one, the retries end with the pauses, so an attempt may take any time.
   */
  readonly timeLimitMs?: number;
}

/** The manual and the error messages state these durations. */
export const RETRY_POLICIES: Readonly<
  Record<'backupNode' | 'exportNode' | 'importTarget' | 'importSource' | 'fullBudget' | 'evictionEnd', RetryPolicy>
> = {
  backupNode: { pausesMs: [50, 200, 500, 1000, 2000, 4000, 8000, 8000, 8000] },
  exportNode: { pausesMs: [250], timeLimitMs: 30_000 },
  importTarget: { pausesMs: [50, 100, 200, 400, 800, 1000], timeLimitMs: 120_000 },
  importSource: { pausesMs: [250], timeLimitMs: 300_000 },
  // A budget may be full only until the pages of replaced collections have been freed.
  fullBudget: { pausesMs: [250], timeLimitMs: 3000 },
  evictionEnd: { pausesMs: [20, 50, 100], timeLimitMs: 10_000 },
};

/** The pauses of one series of attempts. Create it before the first attempt. */
export class Backoff {
  readonly #policy: RetryPolicy;
  readonly #beganMs = performance.now();
  #retryCount = 0;

  constructor(policy: RetryPolicy) {
    this.#policy = policy;
  }

  get elapsedMs(): number {
    return performance.now() - this.#beganMs;
  }

  /** Call after each failure. Returns `undefined` if the policy allows no further attempt. */
  nextPauseMs(): number | undefined {
    const { pausesMs, timeLimitMs } = this.#policy;
    const pauseMs = pausesMs[this.#retryCount];
    this.#retryCount += 1;
    if (timeLimitMs === undefined) return pauseMs;
    return this.elapsedMs > timeLimitMs ? undefined : (pauseMs ?? pausesMs.at(-1));
  }
}

/**
 * Repeats `attempt` after each transient error, and throws the last error when the policy gives up. The policy starts
 * again whenever the result of `progress` has changed.
 */
export async function retry<Result>(
  policy: RetryPolicy,
  isTransient: (error: unknown) => boolean,
  attempt: (isRetry: boolean) => Promise<Result>,
  progress: () => number = () => 0,
): Promise<Result> {
  let backoff = new Backoff(policy);
  let reached = progress();
  for (let isRetry = false; ; isRetry = true) {
    try {
      return await attempt(isRetry);
    } catch (error) {
      if (progress() !== reached) [backoff, reached] = [new Backoff(policy), progress()];
      const pauseMs = isTransient(error) ? backoff.nextPauseMs() : undefined;
      if (pauseMs === undefined) throw error;
      await sleep(pauseMs);
    }
  }
}
