/**
 * Tracks a polled condition, so that only its start and end are logged. The condition ends only after it has been
 * absent for `debounceMs`. This avoids flapping, for example on a nearly full disk.
 */
export class DebouncedCondition {
  readonly #debounceMs: number;
  #beganMs: number | undefined;
  /**
   * The time of the first poll that no longer saw the watched condition. The condition is reported as ended once it has
   * stayed absent for `debounceMs`.
   */
  #absentSinceMs: number | undefined;

  constructor(debounceMs: number = 0) {
    this.#debounceMs = debounceMs;
  }

  get isActive(): boolean {
    return this.#beganMs !== undefined;
  }

  /**
   * Records whether the watched condition holds at this poll (`holds`). Returns `began` if the condition has just
   * started, its duration in ms if it has just ended, and otherwise `undefined`.
   */
  update(holds: boolean, nowMs: number): 'began' | number | undefined {
    if (holds) {
      this.#absentSinceMs = undefined;
      if (this.#beganMs !== undefined) return undefined;
      this.#beganMs = nowMs;
      return 'began';
    }
    if (this.#beganMs === undefined) return undefined;
    this.#absentSinceMs ??= nowMs;
    if (nowMs - this.#absentSinceMs < this.#debounceMs) return undefined;
    const lastedMs = Math.round(this.#absentSinceMs - this.#beganMs);
    this.#beganMs = undefined;
    this.#absentSinceMs = undefined;
    return lastedMs;
  }
}
