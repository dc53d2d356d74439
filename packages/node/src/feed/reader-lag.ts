/** How far the slowest reader of a feed was behind recently, as a leader sees it in the pages that it serves. */

/** A lag is reported for between one and two of these. */
const PERIOD_MS = 30_000;

/** A reader that catches up in one page counts only beyond this. An idle one passes other keys every few seconds. */
const MAX_IDLE_LAG_MS = 10_000;

export class ReaderLag {
  #period = 0;
  #current = 0;
  #previous = 0;

  /** `lagMs` is the age of the page's oldest entry. */
  note(nowMs: number, lagMs: number, isCurrent: boolean): void {
    this.#advance(nowMs);
    if (!isCurrent || lagMs > MAX_IDLE_LAG_MS) this.#current = Math.max(this.#current, lagMs);
  }

  seconds(nowMs: number): number {
    this.#advance(nowMs);
    return Math.min(0xffffffff, Math.floor(Math.max(this.#current, this.#previous) / 1000));
  }

  #advance(nowMs: number): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period === this.#period) return;
    this.#previous = period === this.#period + 1 ? this.#current : 0;
    this.#current = 0;
    this.#period = period;
  }
}
