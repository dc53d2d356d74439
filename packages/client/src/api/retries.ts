/**
 * Repeats an update or a transaction after conflicts, until its deadline. Only a conflict is retried. Any error ends
 * the call, so a write with an unknown outcome is never sent twice.
 *
 * The deadline covers reads, the application's function and the pauses. A commit has a timeout of its own, because one
 * that was sent just before the deadline would otherwise end as `unknown`.
 */
import { type CallOptions, checkTimeoutMs } from './call.ts';
import { TorcError } from './errors.ts';
import type { StoreCalls } from './store-calls.ts';

/** The range of the longest pause after a conflict. Published in `docs/reference/limits.md`. */
const FIRST_BACKOFF_MS = 2;
const MAX_BACKOFF_MS = 100;

export class Retries {
  readonly #calls: StoreCalls;
  readonly #options: CallOptions;
  readonly #deadlineMs: number;
  #conflictCount = 0;

  constructor(calls: StoreCalls, options: CallOptions) {
    this.#calls = calls;
    this.#options = options;
    this.#deadlineMs = calls.clock.monotonicMs() + checkTimeoutMs(options.timeoutMs ?? calls.timeoutMs);
  }

  /** Returns the options for a call that must end by the deadline. Throws `timed-out` if that has passed. */
  stepOptions(): CallOptions {
    const timeoutMs = this.#deadlineMs - this.#calls.clock.monotonicMs();
    if (timeoutMs <= 0) throw new TorcError('timed-out', 'the call timed out: nothing was written');
    return { ...this.#options, timeoutMs };
  }

  /** Waits for `work`, but not beyond the deadline or an abort. */
  beforeDeadline<T>(work: () => Promise<T>): Promise<T> {
    return this.#calls.run(this.stepOptions(), true, work);
  }

  /** Runs `attempt` until it returns a result. `undefined` reports a conflict. */
  async untilCommitted<T>(attempt: () => Promise<{ readonly result: T } | undefined>): Promise<T> {
    try {
      for (;;) {
        const committed = await attempt();
        if (committed !== undefined) return committed.result;
        // The pause is random, so that processes which have collided once do not collide again.
        const pauseMs = Math.random() * Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** this.#conflictCount);
        this.#conflictCount += 1;
        await this.#calls.run(this.stepOptions(), true, (call) => call.sleep(pauseMs));
      }
    } catch (error) {
      if (this.#conflictCount === 0 || !(error instanceof TorcError && error.code === 'timed-out')) throw error;
      const text = `the call timed out after ${this.#conflictCount} conflicts with other writes: nothing was written`;
      throw new TorcError('timed-out', text, { cause: error });
    }
  }
}
