/**
 * Tracks the deadline and the abort signal of one library call. An interrupted write fails with `timed-out` or
 * `aborted` if it had not been sent yet, and with `unknown` otherwise.
 */
import type { Timer } from '@torc/base/ports/clock';
import { type CallSubject, rejectWithContext } from './call-failure.ts';
import { TorcError, UnknownOutcome } from './errors.ts';
import type { Level } from '@torc/base/consistency-level';
import { checkConsistencyLevel } from './levels.ts';
import type { KnownOptions } from './options.ts';

export interface CallOptions {
  /** Consistency level. Default: the client's `readLevel` or `writeLevel`, otherwise the database's or node's. */
  readonly level?: Level;
  /** Timeout in ms. Default: the store's `timeoutMs`. */
  readonly timeoutMs?: number;
  /** Aborts the call. A write that was already sent then fails with `unknown`. */
  readonly signal?: AbortSignal;
}

/** The options of one step of a call that has a `Deadline`. */
export interface StepOptions extends CallOptions {
  /** Consulted when `timeoutMs` has passed, because the deadline may have been renewed. */
  readonly deadline?: { readonly endMs: number };
}

export const CALL_OPTIONS: KnownOptions<CallOptions> = { level: 'other', timeoutMs: 'number', signal: 'signal' };

export interface CallTimeoutClock {
  monotonicMs(): number;
  /** The timer keeps the process alive, unless `kind` is `background`. */
  setTimer(delayMs: number, callback: () => void, kind?: 'background'): Timer;
}

export class PendingCall {
  readonly level: Level | undefined;
  readonly isWrite: boolean;
  /** The write's operation id, if it has one. It is included in an `UnknownOutcome` error. */
  id: string | undefined;
  /** Whether the write may have taken effect. Set before the request is sent. */
  mayHaveTakenEffect = false;
  /** The call whose request contains this call's write, if several calls share one request. */
  carrier: PendingCall | undefined;
  /** Whether the call runs a script, whose errors have a code of their own. */
  runsScript = false;
  /** Whether the reply's bytes are only parsed or copied, and never reach the application. */
  isReplyTransient = false;
  /** Called once when a call whose work returned a promise has ended in any way. */
  onEnd: (() => void) | undefined;
  /** Whether it writes keys of several leaders, so that it must wait for the earlier calls to other nodes. */
  followsEarlierCalls = false;
  /** The latest request and its node, for error messages. */
  subject: CallSubject | undefined;
  node: string | undefined;
  readonly #clock: CallTimeoutClock;
  readonly #signal: AbortSignal | undefined;
  readonly #sharedDeadline: StepOptions['deadline'];
  #deadlineMs: number;
  #interruption: TorcError | undefined;
  #interruptListeners: (() => void)[] = [];

  constructor(clock: CallTimeoutClock, options: StepOptions, timeoutMs: number, isWrite: boolean) {
    const limitMs = checkTimeoutMs(options.timeoutMs ?? timeoutMs);
    this.level = options.level === undefined ? undefined : checkConsistencyLevel(options.level);
    this.#deadlineMs = clock.monotonicMs() + limitMs;
    this.#sharedDeadline = options.deadline;
    this.isWrite = isWrite;
    this.#clock = clock;
    this.#signal = options.signal;
  }

  get leftMs(): number {
    return Math.max(0, this.#deadlineMs - this.#clock.monotonicMs());
  }

  /** Whether the call has timed out or was aborted. */
  get isOver(): boolean {
    return this.#interruption !== undefined;
  }

  /** Calls `listener` once when the call times out or is aborted; immediately if that has already happened. */
  whenInterrupted(listener: () => void): void {
    if (this.#interruption === undefined) this.#interruptListeners.push(listener);
    else listener();
  }

  /** Called just before a request of this call is written to a connection. */
  onSend(): void {
    this.mayHaveTakenEffect = true;
  }

  /** Throws if the call has timed out or was aborted. */
  check(): void {
    if (this.#interruption !== undefined) throw this.#interruption;
  }

  /** Runs `work`. On a timeout or an abort it rejects immediately, without waiting for `work` to finish. */
  run<T>(work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      const signal = this.#signal;
      if (signal?.aborted === true) throw this.#end('aborted', 'the call was aborted', signal.reason);
      let working: T | Promise<T>;
      try {
        working = work();
      } catch (error) {
        return resolve(this.#rejection(error));
      }
      // A read from memory completes synchronously. Skip the timer, which would cost more than the read.
      if (!(working instanceof Promise)) return resolve(working);
      let hasEnded = false;
      const finish = (): void => {
        hasEnded = true;
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
        this.#interruptListeners = [];
        this.onEnd?.();
        this.onEnd = undefined;
      };
      const fail = (error: unknown): void => {
        if (hasEnded) return;
        finish();
        resolve(this.#rejection(error));
      };
      const onAbort = (): void => fail(this.#end('aborted', 'the call was aborted', signal?.reason));
      const onTimeout = (): void => {
        if (this.#renew()) timer = this.#clock.setTimer(this.leftMs, onTimeout);
        else fail(this.#end('timed-out', 'the call timed out'));
      };
      let timer = this.#clock.setTimer(this.leftMs, onTimeout);
      signal?.addEventListener('abort', onAbort, { once: true });
      working.then((result) => {
        finish();
        return resolve(result);
      }, fail);
    });
  }

  /** Returns a call for one of several concurrent attempts of this read, with the same deadline and signal. */
  forkRead(): PendingCall {
    const signal = this.#signal;
    const fork = new PendingCall(this.#clock, signal === undefined ? {} : { signal }, Math.max(1, this.leftMs), false);
    fork.isReplyTransient = this.isReplyTransient;
    return fork;
  }

  /** Sleeps for `ms`, or until the call times out or is aborted. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(Math.min(ms, this.leftMs), resolve);
      this.whenInterrupted(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** A call without a request may run the application's function, whose errors must stay as they are. */
  #rejection(reason: unknown): Promise<never> {
    const isOwn = reason instanceof TorcError && (this.subject !== undefined || reason === this.#interruption);
    return isOwn ? rejectWithContext(reason, this.subject, this.node) : Promise.reject(reason);
  }

  #renew(): boolean {
    const endMs = this.#sharedDeadline?.endMs ?? -Infinity;
    if (endMs <= this.#deadlineMs) return false;
    this.#deadlineMs = endMs;
    return true;
  }

  #end(code: 'timed-out' | 'aborted', text: string, cause?: unknown): TorcError {
    const isUnknown = this.isWrite && (this.carrier ?? this).mayHaveTakenEffect;
    const options = cause === undefined ? undefined : { cause };
    this.#interruption = isUnknown
      ? new UnknownOutcome(this.id, `${text}: the write may or may not have been applied`, options)
      : new TorcError(code, this.isWrite ? `${text}: nothing was written` : text, options);
    for (const listener of this.#interruptListeners.splice(0)) listener();
    return this.#interruption;
  }
}

export const MAX_TIMEOUT_MS: number = 2 ** 31;

export function checkTimeoutMs(timeoutMs: number): number {
  if (timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS) return timeoutMs;
  throw new TorcError('invalid', 'timeoutMs must be above 0 and at most 2^31');
}
