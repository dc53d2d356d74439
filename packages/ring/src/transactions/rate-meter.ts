/** Turns the counters of commands across slots into rates, for `torc status`, which asks a node only once. */
import type { TransactionCounts } from './primary-run.ts';

const WINDOW_MS = 5000;

const ZERO: TransactionCounts = { committed: 0, readOnly: 0, conflicts: 0, failed: 0 };

export class TransactionRateMeter {
  readonly #counts: TransactionCounts;
  /** The counters at the latest sample, and at the start of its window and of the window before. */
  #sampled = ZERO;
  #atWindow = ZERO;
  #atPreviousWindow = ZERO;
  #window = 0;

  constructor(counts: TransactionCounts) {
    this.#counts = counts;
  }

  /** Records the current counter values. Call it regularly: increases since the last call are counted at `nowMs`. */
  sample(nowMs: number): void {
    const window = Math.floor(nowMs / WINDOW_MS);
    if (window !== this.#window) {
      this.#atPreviousWindow = window === this.#window + 1 ? this.#atWindow : this.#sampled;
      this.#atWindow = this.#sampled;
      this.#window = window;
    }
    this.#sampled = { ...this.#counts };
  }

  /** Returns the rates of the last five to ten seconds. */
  perSecond(nowMs: number): TransactionCounts {
    this.sample(nowMs);
    const seconds = (WINDOW_MS + (nowMs % WINDOW_MS)) / 1000;
    const rateOf = (name: keyof TransactionCounts): number =>
      Math.round((10 * (this.#sampled[name] - this.#atPreviousWindow[name])) / seconds) / 10;
    return {
      committed: rateOf('committed'),
      readOnly: rateOf('readOnly'),
      conflicts: rateOf('conflicts'),
      failed: rateOf('failed'),
    };
  }
}
