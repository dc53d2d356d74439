/**
 * Paces a job in the worker. Between pieces of work it checks the control buffer, aborts if requested, sleeps to keep
 * to the rate limit, and yields to the worker's other jobs.
 */
import { ExecutorError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import {
  CONTROL_BUFFER_ABORT_INDEX,
  CONTROL_BUFFER_COMPACTION_RATE_INDEX,
  CONTROL_BUFFER_FLUSH_RATE_INDEX,
  CONTROL_BUFFER_SCRUB_RATE_INDEX,
  CONTROL_BUFFER_PAUSE_INDEX,
} from './job-codec.ts';

/** Polling interval while the job is paused for a flush. */
const YIELD_MS = 2;

/** Maximum length of one sleep, so that a rate change takes effect soon. */
const MAX_PAUSE_MS = 250;

/**
 * A rate-limited job works in pieces that its limit allows in this time, and that are no smaller than
 * `MIN_PIECE_BYTES`. A short piece delays the event loop less if the two threads share a core.
 */
const PIECE_MS = 2;
const MIN_PIECE_BYTES = 32 * 1024;

/** A job that has fallen behind its rate catches up by at most this much, so that it does not work in a long burst. */
const MAX_CREDIT_MS = 10;

/** Selects a job's rate limit. `compaction` and `scrub` also pause for a flush at full speed. */
export type ThrottledJob = 'flush' | 'compaction' | 'parallel-compaction' | 'scrub' | 'unlimited';

const RATE_INDEXES = {
  flush: CONTROL_BUFFER_FLUSH_RATE_INDEX,
  compaction: CONTROL_BUFFER_COMPACTION_RATE_INDEX,
  'parallel-compaction': CONTROL_BUFFER_COMPACTION_RATE_INDEX,
  scrub: CONTROL_BUFFER_SCRUB_RATE_INDEX,
} as const;

export class JobThrottle {
  readonly #clock: Clock;
  readonly #control: Int32Array;
  readonly #yields: boolean;
  readonly #job: ThrottledJob;
  readonly #ownRate: number;
  /**
   * `#rate` is the current rate limit. `#bytes` counts the bytes processed under that limit since the time `#beganMs`.
   */
  #rate = 0;
  #beganMs: number;
  #bytes = 0;

  /** `ownRate` is the default rate limit, in bytes per second. A limit in the `control` buffer overrides it. */
  constructor(clock: Clock, control: SharedArrayBuffer, job: ThrottledJob, ownRate = 0) {
    this.#clock = clock;
    this.#control = new Int32Array(control);
    this.#job = job;
    this.#yields = job === 'compaction' || job === 'scrub';
    this.#ownRate = ownRate;
    this.#rate = this.#rateNow();
    this.#beganMs = clock.monotonicMs();
  }

  /** The bytes to process before the next call of `throttle`. A job without a limit gets `maxBytes`. */
  pieceBytes(maxBytes: number): number {
    if (this.#rate === 0) return maxBytes;
    return Math.min(Math.max(Math.ceil((this.#rate * PIECE_MS) / 1000), MIN_PIECE_BYTES), maxBytes);
  }

  /**
   * The job calls this after each piece of work, with the number of bytes processed. It sleeps as long as the rate
   * limit requires, and throws if the job has been aborted.
   */
  async throttle(bytes: number): Promise<void> {
    this.#throwIfAborted();
    this.#bytes += bytes;
    let aheadMs = this.#aheadMs();
    do {
      await this.#pause(Math.min(Math.max(aheadMs, 0), MAX_PAUSE_MS));
      this.#throwIfAborted();
      aheadMs = this.#aheadMs();
    } while (aheadMs >= 1);
    while (this.#yields && Atomics.load(this.#control, CONTROL_BUFFER_PAUSE_INDEX) !== 0) {
      await this.#pause(YIELD_MS);
      this.#throwIfAborted();
      // Restart the rate measurement. Otherwise the paused time would count as unused allowance and permit a burst.
      this.#beganMs = this.#clock.monotonicMs();
      this.#bytes = 0;
    }
  }

  /** Returns how long the job must sleep, in ms, to stay within its rate limit. */
  #aheadMs(): number {
    const [rate, nowMs] = [this.#rateNow(), this.#clock.monotonicMs()];
    if (rate !== this.#rate) {
      // The rate limit has changed, so restart the measurement. If the job has processed more bytes than the old limit
      // allowed so far, carry the excess over.
      const paidBytes = this.#rate === 0 ? this.#bytes : (this.#rate * (nowMs - this.#beganMs)) / 1000;
      this.#bytes = Math.max(this.#bytes - paidBytes, 0);
      this.#rate = rate;
      this.#beganMs = nowMs;
    }
    const dueMs = rate > 0 ? (this.#bytes / rate) * 1000 : 0;
    this.#beganMs = Math.max(this.#beganMs, nowMs - dueMs - MAX_CREDIT_MS);
    return dueMs - (nowMs - this.#beganMs);
  }

  #rateNow(): number {
    return this.#job === 'unlimited' ? 0 : Atomics.load(this.#control, RATE_INDEXES[this.#job]) || this.#ownRate;
  }

  #throwIfAborted(): void {
    if (Atomics.load(this.#control, CONTROL_BUFFER_ABORT_INDEX) !== 0) throw new ExecutorError('the engine is closing');
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      // A timer takes at least a millisecond, which would leave the worker idle for a fifth of an unpaced job.
      if (this.#rate === 0 && ms === 0) this.#clock.onTurnEnd(resolve);
      else this.#clock.setTimer(ms, resolve);
    });
  }
}
