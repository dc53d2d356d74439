/**
 * Delays the replies to other nodes' large writes while this leader's flushes are behind. A sender has memory for few
 * large requests, so it then forwards no more (`docs/internals/work-memory.md`).
 *
 * The reply waits instead of the write, because a write that misses its time limit may become a hint. The sender gets
 * reports meanwhile, which extend its deadline.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { ForwardedRequest } from './forwarded-request.ts';

/** The interval between reports about a waiting command. It is below the time after which a leader is suspected. */
export const REPORT_MS = 100;

export interface LargeWriteThrottleDeps {
  readonly clock: Clock;
  /** The current minimum time between two large writes. */
  intervalMs(): number;
  answer(request: ForwardedRequest): void;
}

export class LargeWriteThrottle {
  readonly #deps: LargeWriteThrottleDeps;
  /** Each delayed request, with the time of its commit. */
  readonly #delayed = new Map<ForwardedRequest, number>();
  #isReviewScheduled = false;

  constructor(deps: LargeWriteThrottleDeps) {
    this.#deps = deps;
  }

  /** Answers a committed request, now or after at most one interval. */
  answer(request: ForwardedRequest): void {
    if (this.#deps.intervalMs() === 0) return this.#deps.answer(request);
    this.#delayed.set(request, this.#deps.clock.monotonicMs());
    this.#scheduleReview();
  }

  #scheduleReview(): void {
    if (this.#isReviewScheduled || this.#delayed.size === 0) return;
    this.#isReviewScheduled = true;
    this.#deps.clock.setTimer(REPORT_MS, () => {
      this.#isReviewScheduled = false;
      const dueMs = this.#deps.clock.monotonicMs() - this.#deps.intervalMs();
      for (const [request, committedMs] of this.#delayed) {
        if (committedMs > dueMs) request.reportRunning();
        else if (this.#delayed.delete(request)) this.#deps.answer(request);
      }
      this.#scheduleReview();
    });
  }
}
