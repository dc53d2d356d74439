/**
 * Hides the collector's rewrites of heads from WATCH, which compares the timestamps of writes. A rewrite that is not
 * remembered here, for example after a failover, only makes a transaction fail needlessly.
 */
const MAX_ALIASES = 4096;

export class WatchStampAliases {
  readonly #clientStamps = new Map<number, number>();

  /** Records that the version with the timestamp `after` has the same elements as the one that it replaced. */
  add(before: number, after: number): void {
    const stamps = this.#clientStamps;
    stamps.set(after, this.clientStampOf(before));
    stamps.delete(before);
    for (const oldest of stamps.keys()) {
      if (stamps.size <= MAX_ALIASES) break;
      stamps.delete(oldest);
    }
  }

  /** Returns the timestamp of the last write that changed the elements of the version with this timestamp. */
  clientStampOf(stamp: number): number {
    return this.#clientStamps.get(stamp) ?? stamp;
  }
}
