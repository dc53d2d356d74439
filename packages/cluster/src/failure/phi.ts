/**
 * Phi-accrual suspicion (Hayashibara et al., 2004): how unlikely a silence is, given the recent intervals between
 * heartbeats. At phi 8, one interval in 10^8 would be as long. So a member whose heartbeats come irregularly is
 * suspected later than one that is punctual.
 */

const WINDOW = 64;
/** A punctual member would otherwise be suspected for its first delay. */
const LEAST_DEVIATION_MS = 100;
/** One long absence must not blunt the detector for the whole window. */
const LONGEST_INTERVAL_MS = 2000;

export class Phi {
  readonly #intervals: number[];
  #lastMs: number;

  /** `expectedMs` stands for the intervals until there are some. */
  constructor(nowMs: number, expectedMs: number) {
    this.#intervals = [expectedMs];
    this.#lastMs = nowMs;
  }

  arrived(nowMs: number): void {
    if (this.#intervals.push(Math.min(nowMs - this.#lastMs, LONGEST_INTERVAL_MS)) > WINDOW) this.#intervals.shift();
    this.#lastMs = nowMs;
  }

  /** `stretch` divides the silence: see `LocalHealth`. */
  at(nowMs: number, stretch = 1): number {
    const intervals = this.#intervals;
    const mean = intervals.reduce((sum, ms) => sum + ms, 0) / intervals.length;
    const variance = intervals.reduce((sum, ms) => sum + (ms - mean) ** 2, 0) / intervals.length;
    const z = ((nowMs - this.#lastMs) / stretch - mean) / Math.max(Math.sqrt(variance), LEAST_DEVIATION_MS);
    // The tail of the normal distribution, by a logistic curve.
    return Math.log10(1 + Math.exp(z * (1.5976 + 0.070566 * z * z)));
  }
}
