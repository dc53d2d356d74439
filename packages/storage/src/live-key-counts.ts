/**
 * Counts the live keys in each database (bucket). A key is live unless its current version is a tombstone. An expired
 * value therefore counts as live until it is removed.
 *
 * The counts are exact, and need no scan. Every write knows the record that it replaces, so its commit log entry can
 * say whether it adds a key, removes one, or does neither.
 */
import { KEY_COUNT_INCREMENT, KEY_COUNT_UNCHANGED } from './commit-log/entry.ts';

interface Count {
  values: number;
  /**
   * `batch` and `byBatch` allow the key count (`values`) to be rolled back if a log batch is rejected. `batch` is the
   * number of the last log batch that changed the count, and `byBatch` is the net change that it made.
   */
  batch: number;
  byBatch: number;
}

export class LiveKeyCounts {
  readonly #counts = new Map<number, Count>();

  reset(counts: ReadonlyMap<number, number>): void {
    this.#counts.clear();
    for (const [bucket, values] of counts) this.add(bucket, values);
  }

  of(bucket: number): number {
    return this.#counts.get(bucket)?.values ?? 0;
  }

  /** Returns a copy of all counts. */
  all(): Map<number, number> {
    return new Map(Array.from(this.#counts, ([bucket, { values }]) => [bucket, values]));
  }

  /**
   * Updates a bucket's count of live keys for one log entry. `change` says whether the entry adds a value, removes one,
   * or does neither (`commit-log/entry.ts`).
   */
  count(bucket: number, change: number, batch: number): void {
    if (change === KEY_COUNT_UNCHANGED) return;
    const by = change === KEY_COUNT_INCREMENT ? 1 : -1;
    const count = this.add(bucket, by);
    count.byBatch = count.batch === batch ? count.byBatch + by : by;
    count.batch = batch;
  }

  add(bucket: number, by: number): Count {
    let count = this.#counts.get(bucket);
    if (count === undefined) this.#counts.set(bucket, (count = { values: 0, batch: -1, byBatch: 0 }));
    count.values = Math.max(0, count.values + by);
    return count;
  }

  undoBatch(batch: number): void {
    for (const [bucket, count] of this.#counts) {
      if (count.batch === batch) this.add(bucket, -count.byBatch);
      count.byBatch = 0;
    }
  }
}
