/**
 * Tracks whether a store's updates and transactions are getting through, so that one which only waits behind others
 * does not time out. Each takes a *position* when it begins to wait. Only the success of an earlier position counts as
 * progress, which can happen only finitely often.
 */
import type { CallTimeoutClock } from './call.ts';

/** About this many successes are recorded per timeout. Successes that are closer together are skipped. */
const SAMPLES_PER_TIMEOUT = 32;

export class CommitProgress {
  readonly #clock: CallTimeoutClock;
  readonly #timeoutMs: number;
  /** The successes within the last timeout, sorted by both position and time. */
  #samples: { readonly position: number; readonly atMs: number }[] = [];
  #positionCount = 0;

  constructor(clock: CallTimeoutClock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  nextPosition(): number {
    return (this.#positionCount += 1);
  }

  recordSuccess(position: number): void {
    const atMs = this.#clock.monotonicMs();
    const last = this.#samples.at(-1);
    if (last !== undefined && last.position < position && atMs - last.atMs < this.#timeoutMs / SAMPLES_PER_TIMEOUT)
      return;
    this.#samples = this.#samples.filter((one) => one.position < position && atMs - one.atMs < this.#timeoutMs);
    this.#samples.push({ position, atMs });
  }

  /** Returns the time of the last success of an earlier position, or `-Infinity`. */
  lastSuccessMsBefore(position: number): number {
    return this.#samples.findLast((one) => one.position < position)?.atMs ?? -Infinity;
  }
}
