/**
 * Moves leaders to the data centre that most writes come from. A leader elsewhere adds a round trip between data
 * centres to every write and every linearizable read.
 *
 * Each leader decides from the writes that it receives, without messages. The decision affects only performance.
 */

/**
 * Thresholds for moving leaders to a data centre: `windows` consecutive one-second windows, each with at least `writes`
 * writes, of which the fraction `share` comes from that data centre.
 */
const MOVE = { writes: 20, share: 0.9, windows: 5 };
/**
 * Thresholds for keeping partition leaders in the data centre that most writes come from. That data centre stays
 * preferred while at least the fraction `share` of the writes comes from it. The preference also ends after `windows`
 * consecutive seconds with fewer than `writes` writes each.
 */
const STAY = { writes: 4, share: 0.75, windows: 60 };

export class WriteOriginTracker {
  /**
   * The data centre to which this node should transfer its leaderships, for every partition that has a replica there.
   */
  dc: string | undefined;
  readonly #ownDc: string;
  /** The number of writes in the current one-second measurement window, by the data centre that they came from. */
  readonly #writes = new Map<string, number>();
  #streak: { readonly dc: string; readonly windows: number } | undefined;
  #idleWindows = 0;

  constructor(ownDc: string) {
    this.#ownDc = ownDc;
  }

  /** Counts writes that ran on this node for clients in data centre `dc`. */
  countWrites(dc: string, writes: number): void {
    this.#writes.set(dc, (this.#writes.get(dc) ?? 0) + writes);
  }

  /**
   * Ends the current one-second window of counting writes, and decides in which data centre the partition leaders
   * should be.
   */
  review(): void {
    const all = [...this.#writes.values()].reduce((sum, writes) => sum + writes, 0);
    const has = (dc: string, { share, writes }: typeof MOVE): boolean =>
      all >= writes && (this.#writes.get(dc) ?? 0) >= share * all;
    const main = [...this.#writes.keys()].find((dc) => has(dc, MOVE));
    const windows = main === this.#streak?.dc ? (this.#streak?.windows ?? 0) + 1 : 1;
    this.#streak = main === undefined ? undefined : { dc: main, windows };
    this.#idleWindows = all < STAY.writes ? this.#idleWindows + 1 : 0;
    if (main !== undefined && windows >= MOVE.windows) this.dc = main;
    // Keep the leaders in this node's data centre while the `STAY` thresholds are met. These are lower than the `MOVE`
    // thresholds, because once the leaders are spread over the data centre's nodes, each node sees only the writes to
    // the partitions that it leads.
    else if (has(this.#ownDc, STAY)) this.dc = this.#ownDc;
    else if (this.dc !== this.#ownDc || all >= STAY.writes || this.#idleWindows >= STAY.windows) this.dc = undefined;
    this.#writes.clear();
  }
}
