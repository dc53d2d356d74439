/**
 * A time limit that several calls share. It starts when it is created, and lasts for the timeout in `options`.
 *
 * If `options` has none, the store's timeout applies, and starts anew whenever an update or transaction succeeds behind
 * which this one waits. A burst on a busy key is thus slow, but only a queue that is stuck times out.
 */
import { type CallOptions, checkTimeoutMs, type PendingCall, type StepOptions } from './call.ts';
import { TorcError } from './errors.ts';
import type { StoreCalls } from './store-calls.ts';

const STUCK_FUNCTION =
  'the call timed out before its function returned: nothing was written. ' +
  'The function must not wait for another update or transaction of the same key';

export class Deadline {
  readonly #calls: StoreCalls;
  readonly #options: CallOptions;
  #endMs: number;
  /** See `CommitProgress`. No position is before 0. */
  #position = 0;

  constructor(calls: StoreCalls, options: CallOptions) {
    this.#calls = calls;
    this.#options = options;
    this.#endMs = calls.clock.monotonicMs() + checkTimeoutMs(options.timeoutMs ?? calls.timeoutMs);
  }

  get endMs(): number {
    if (typeof this.#options.timeoutMs === 'number') return this.#endMs;
    const { progress, timeoutMs } = this.#calls;
    return (this.#endMs = Math.max(this.#endMs, progress.lastSuccessMsBefore(this.#position) + timeoutMs));
  }

  /** Call before a wait behind the store's pending updates and commits. */
  takePosition(): void {
    this.#position = this.#calls.progress.nextPosition();
  }

  /** Renews the deadlines of the calls that have taken their position since. */
  recordSuccess(): void {
    this.#calls.progress.recordSuccess(this.#position);
  }

  /** Returns the options for a call that must end by the deadline. Throws `timed-out` if that has passed. */
  callOptions(): StepOptions {
    const timeoutMs = this.endMs - this.#calls.clock.monotonicMs();
    if (timeoutMs <= 0) throw new TorcError('timed-out', 'the call timed out: nothing was written');
    return { ...this.#options, timeoutMs, deadline: this };
  }

  /** Waits for `work`, which must not write, but not beyond the deadline or an abort. */
  waitFor<T>(work: (call: PendingCall) => Promise<T>): Promise<T> {
    return this.#calls.run(this.callOptions(), true, work);
  }

  /** Limits the wait for an asynchronous schema, which validates a reply that has already arrived. */
  limit<T>(value: T | Promise<T>): T | Promise<T> {
    if (!(value instanceof Promise)) return value;
    value.catch(() => {});
    const timeoutMs = Math.max(1, this.#endMs - this.#calls.clock.monotonicMs());
    return this.#calls.runStep({ ...this.#options, timeoutMs }, false, () => value);
  }

  /** Like `waitFor`, for the application's function. It is not blamed for a timeout while `isReading` from a node. */
  async waitForFunction<T>(work: () => Promise<T>, isReading?: () => boolean): Promise<T> {
    let running: PendingCall | undefined;
    try {
      return await this.waitFor((call) => {
        running = call;
        return work();
      });
    } catch (error) {
      const isTimeout = running?.isOver === true && error instanceof TorcError && error.code === 'timed-out';
      if (!isTimeout || isReading?.() === true) throw error;
      throw new TorcError('timed-out', STUCK_FUNCTION, { cause: error });
    }
  }
}
