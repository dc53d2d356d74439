/** Latency percentiles over a sliding window, so that decisions reflect the disk's current speed. */
export class RecentP99Latency {
  /** A copy of the recent durations, taken when the percentiles were last updated. */
  #snapshotMs = new Float64Array(0);
  readonly #recentMs: Float64Array;
  readonly #updateEvery: number;
  #count = 0;

  /**
   * Keeps the last `window` durations. `isBelow` is updated each time `updateEvery` more have been recorded.
   */
  constructor({ window, updateEvery }: { window: number; updateEvery: number }) {
    this.#recentMs = new Float64Array(window);
    this.#updateEvery = updateEvery;
  }

  /** The current 99th percentile, or 0 without a duration. */
  get ms(): number {
    const sortedMs = this.#recentMs.slice(0, this.#count).sort();
    return sortedMs[Math.floor(sortedMs.length * 0.99)] ?? 0;
  }

  /**
   * Whether the given quantile of the recent latencies is below `limitMs`, as of the last time the percentiles were
   * updated. It counts the latencies below the limit instead of computing the quantile, because sorting them would add
   * a microsecond to each disk sync.
   */
  isBelow(quantile: number, limitMs: number): boolean {
    const snapshotMs = this.#snapshotMs;
    let below = 0;
    // An indexed loop is used because `for...of` allocates for each element in unoptimized code.
    for (let i = 0; i < snapshotMs.length; i += 1) if ((snapshotMs[i] as number) < limitMs) below += 1;
    return below > Math.floor(snapshotMs.length * quantile);
  }

  reset(): void {
    this.#count = 0;
    this.#snapshotMs = new Float64Array(0);
  }

  /** Records a duration. Returns whether the percentiles were updated. */
  observe(durationMs: number): boolean {
    const recent = this.#recentMs;
    recent[this.#count % recent.length] = durationMs;
    this.#count += 1;
    if (this.#count % this.#updateEvery !== 0) return false;
    if (this.#snapshotMs.length === recent.length) this.#snapshotMs.set(recent);
    else this.#snapshotMs = recent.slice(0, this.#count);
    return true;
  }
}
