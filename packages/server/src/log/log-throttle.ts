/** Rate-limits log events that a remote party can trigger repeatedly, and counts the suppressed ones. */

const INTERVAL_MS = 10_000;

export class LogThrottle {
  readonly #nowMs: () => number;
  #emittedMs = Number.NEGATIVE_INFINITY;
  #suppressed = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Reports one occurrence of the event. If the event was logged recently, this occurrence is only counted. Otherwise
   * the callback is called, with the number of occurrences suppressed since its last call.
   */
  emit(emit: (untold: number) => void): void {
    const nowMs = this.#nowMs();
    if (nowMs - this.#emittedMs < INTERVAL_MS) {
      this.#suppressed += 1;
      return;
    }
    emit(this.#suppressed);
    this.#emittedMs = nowMs;
    this.#suppressed = 0;
  }
}
