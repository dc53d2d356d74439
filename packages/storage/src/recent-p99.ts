/** The 99th percentile of the durations observed last, so that a disk is judged by how it is now. */
export class RecentP99 {
  /** The window as of the last judgement. */
  #judged = new Float64Array(0);
  readonly #recentMs: Float64Array;
  readonly #judgeEvery: number;
  #count = 0;

  /** Over the last `window` durations, judged anew after every `judgeEvery`. */
  constructor({ window, judgeEvery }: { window: number; judgeEvery: number }) {
    this.#recentMs = new Float64Array(window);
    this.#judgeEvery = judgeEvery;
  }

  /** As of the last judgement; 0 before the first. */
  get ms(): number {
    return this.#judged.sort()[Math.floor(this.#judged.length * 0.99)] ?? 0;
  }

  /** Whether that quantile was below the limit. It counts, because sorting would cost every sync a microsecond. */
  isBelow(quantile: number, limitMs: number): boolean {
    let below = 0;
    for (const ms of this.#judged) if (ms < limitMs) below += 1;
    return below > Math.floor(this.#judged.length * quantile);
  }

  forget(): void {
    this.#count = 0;
    this.#judged = new Float64Array(0);
  }

  /** Returns whether it judged anew. */
  observe(durationMs: number): boolean {
    const recent = this.#recentMs;
    recent[this.#count % recent.length] = durationMs;
    this.#count += 1;
    if (this.#count % this.#judgeEvery !== 0) return false;
    if (this.#judged.length === recent.length) this.#judged.set(recent);
    else this.#judged = recent.slice(0, this.#count);
    return true;
  }
}
