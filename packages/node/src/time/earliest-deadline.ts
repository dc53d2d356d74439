/** One timer for the deadlines of many requests. When it expires, its owner checks them all, and sets it again. */
import { Deadline, type Deadlines } from './deadlines.ts';

export class EarliestDeadline extends Deadline {
  readonly #deadlines: Deadlines;
  readonly #onExpired: () => void;
  #atMs: number = Number.POSITIVE_INFINITY;

  constructor(deadlines: Deadlines, onExpired: () => void) {
    super();
    this.#deadlines = deadlines;
    this.#onExpired = onExpired;
  }

  /** Makes the timer expire no later than `deadlineMs`. */
  expireBy(deadlineMs: number): void {
    if (deadlineMs >= this.#atMs) return;
    this.#atMs = deadlineMs;
    this.#deadlines.cancel(this);
    this.#deadlines.set(this, deadlineMs);
  }

  expired(): void {
    this.#atMs = Number.POSITIVE_INFINITY;
    this.#onExpired();
  }
}
