/** For events that anybody can cause again and again: one line in a while has to do, and says how many were left out. */

const PAUSE_MS = 10_000;

export class LogThrottle {
  readonly #nowMs: () => number;
  #emittedMs = Number.NEGATIVE_INFINITY;
  #untold = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Calls `emit` with how many were left out since the last time; or leaves this one out, too. */
  emit(emit: (untold: number) => void): void {
    const nowMs = this.#nowMs();
    if (nowMs - this.#emittedMs < PAUSE_MS) {
      this.#untold += 1;
      return;
    }
    emit(this.#untold);
    this.#emittedMs = nowMs;
    this.#untold = 0;
  }
}
