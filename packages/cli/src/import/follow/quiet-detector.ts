/** Decides when clients can safely switch to Torc: the target has caught up, and the source has no recent writes. */

export const QUIET_MS = 2000;

export interface SourceObservation {
  /** `askedMs` is the time at which the source was polled, and `nowMs` the current time. */
  readonly askedMs: number;
  readonly nowMs: number;
  /** An opaque value that changes with every write to the source. */
  readonly activity: string;
  /** Whether the target has everything that the source had when it answered. */
  readonly isCaughtUp: boolean;
}

export class QuietDetector {
  isSafe = false;
  #activity: string | undefined;
  #changedMs = 0;

  observe({ askedMs, nowMs, activity, isCaughtUp }: SourceObservation): void {
    if (activity !== this.#activity) [this.#activity, this.#changedMs] = [activity, nowMs];
    if (!isCaughtUp || askedMs - this.#changedMs < QUIET_MS) this.isSafe = false;
    // Ignore an outdated poll result, which occurs if this process was suspended after the poll.
    else if (nowMs - askedMs < QUIET_MS) this.isSafe = true;
  }
}
