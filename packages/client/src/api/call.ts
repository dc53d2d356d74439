/**
 * One call: until when it may take, who may end it early, and whether it may have had an effect by then. A write that
 * is cut off before it began is `timed-out` or `aborted`, any other is `unknown`.
 */
import type { Clock } from '@torc/base/ports/clock';
import { TorcError, UnknownOutcome } from './errors.ts';
import type { Level } from '@torc/base/level';
import { checkLevel } from './levels.ts';

export interface CallOptions {
  /** How many replicas it asks for; without, what the bucket or the client has. */
  readonly level?: Level;
  /** How long it may take, in ms. */
  readonly timeoutMs?: number;
  /** Ends it early. */
  readonly signal?: AbortSignal;
}

/** Time, as calls need it. */
export type CallClock = Pick<Clock, 'monotonicMs' | 'setTimer'>;

export class Call {
  readonly level: Level | undefined;
  readonly deadlineMs: number;
  readonly isWrite: boolean;
  /** The id that an `UnknownOutcome` reports. */
  id: string | undefined;
  /** A write that may be there: set before anything of it leaves. */
  mayHaveBegun = false;
  readonly #clock: CallClock;
  readonly #signal: AbortSignal | undefined;
  #cut: TorcError | undefined;
  #onCut: (() => void)[] = [];

  constructor(clock: CallClock, options: CallOptions, timeoutMs: number, isWrite: boolean) {
    const limitMs = options.timeoutMs ?? timeoutMs;
    if (!(limitMs > 0 && limitMs <= 2 ** 31)) throw new TorcError('invalid', 'a time limit is a number of ms above 0');
    this.level = options.level === undefined ? undefined : checkLevel(options.level);
    this.deadlineMs = clock.monotonicMs() + limitMs;
    this.isWrite = isWrite;
    this.#clock = clock;
    this.#signal = options.signal;
  }

  get leftMs(): number {
    return Math.max(0, this.deadlineMs - this.#clock.monotonicMs());
  }

  /** Whether its caller has been told already. */
  get isOver(): boolean {
    return this.#cut !== undefined;
  }

  /** Told once when the call is cut off; at once when it is. */
  whenCut(listener: () => void): void {
    if (this.#cut === undefined) this.#onCut.push(listener);
    else listener();
  }

  /** Throws when the call is over. */
  check(): void {
    if (this.#cut !== undefined) throw this.#cut;
  }

  /** Runs the work of the call; rejects when its time is over or the signal says so, whatever the work does then. */
  run<T>(work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const signal = this.#signal;
      if (signal?.aborted === true) throw this.#end('aborted', 'the call was aborted', signal.reason);
      const working = work();
      // A read from memory is done already, and a timer would cost more than the read did.
      if (!(working instanceof Promise)) return resolve(working);
      const finish = (): void => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
        this.#onCut = [];
      };
      const fail = (error: unknown): void => {
        finish();
        reject(error);
      };
      const onAbort = (): void => fail(this.#end('aborted', 'the call was aborted', signal?.reason));
      const timer = this.#clock.setTimer(this.leftMs, () => fail(this.#end('timed-out', 'it took too long')));
      signal?.addEventListener('abort', onAbort, { once: true });
      working.then((result) => {
        finish();
        return resolve(result);
      }, fail);
    });
  }

  /** Waits, but no longer than the call has. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(Math.min(ms, this.leftMs), resolve);
      this.whenCut(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  #end(code: 'timed-out' | 'aborted', text: string, cause?: unknown): TorcError {
    const isUnknown = this.isWrite && this.mayHaveBegun;
    const options = cause === undefined ? undefined : { cause };
    this.#cut = isUnknown
      ? new UnknownOutcome(this.id, `${text}, and the write may be there or not`, options)
      : new TorcError(code, this.isWrite ? `${text}: nothing was written` : text, options);
    for (const listener of this.#onCut.splice(0)) listener();
    return this.#cut;
  }
}
