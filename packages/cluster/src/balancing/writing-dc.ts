/**
 * Leaders prefer the data centre that writes: a write from elsewhere crosses between data centres once more, and so does
 * every linearizable read of it.
 *
 * Each leader decides by the writes that reach it, without a message. Only speed rests on that.
 */

/** Leaders move for so many writes a window, if one data centre has this share, window after window. */
const MOVE = { writes: 20, share: 0.9, windows: 5 };
/** They stay while it keeps this share, and until so many windows in a row had too few writes to tell. */
const STAY = { writes: 4, share: 0.75, windows: 60 };

export class WritingDc {
  /** The data centre that is to lead, wherever it can, the partitions that are led here. */
  dc: string | undefined;
  readonly #ownDc: string;
  /** Of this window, by data centre. */
  readonly #writes = new Map<string, number>();
  #streak: { readonly dc: string; readonly windows: number } | undefined;
  #idleWindows = 0;

  constructor(ownDc: string) {
    this.#ownDc = ownDc;
  }

  /** Clients of this data centre made writes that ran here. */
  wrote(dc: string, writes: number): void {
    this.#writes.set(dc, (this.#writes.get(dc) ?? 0) + writes);
  }

  /** Ends a window of a second. */
  review(): void {
    const all = [...this.#writes.values()].reduce((sum, writes) => sum + writes, 0);
    const has = (dc: string, { share, writes }: typeof MOVE): boolean =>
      all >= writes && (this.#writes.get(dc) ?? 0) >= share * all;
    const main = [...this.#writes.keys()].find((dc) => has(dc, MOVE));
    const windows = main === this.#streak?.dc ? (this.#streak?.windows ?? 0) + 1 : 1;
    this.#streak = main === undefined ? undefined : { dc: main, windows };
    this.#idleWindows = all < STAY.writes ? this.#idleWindows + 1 : 0;
    if (main !== undefined && windows >= MOVE.windows) this.dc = main;
    // Keeping needs less than moving: a node that was handed some partitions sees only a part of the writes.
    else if (has(this.#ownDc, STAY)) this.dc = this.#ownDc;
    else if (this.dc !== this.#ownDc || all >= STAY.writes || this.#idleWindows >= STAY.windows) this.dc = undefined;
    this.#writes.clear();
  }
}
