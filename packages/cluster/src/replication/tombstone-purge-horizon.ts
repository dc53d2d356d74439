/**
 * Tracks the *horizon*: the timestamp below which tombstones may be purged.
 *
 * A write can reach its leader late, as a hint or as a forwarded request that is still unanswered. To account for such
 * writes, each node announces a lower bound on the timestamps of the writes that it may still send. It never lowers
 * that bound. The horizon is the minimum of all nodes' bounds, so a hint older than the horizon must be a duplicate of
 * one that was already delivered.
 */
export class TombstonePurgeHorizon {
  /** The horizon. Only this class changes it. */
  stamp = 0;
  #own = 0;

  /** The lower bound that this node has announced for the timestamps of the writes that it may still send. */
  get own(): number {
    return this.#own;
  }

  announce(stamp: number): number {
    this.#own = Math.max(this.#own, stamp);
    return this.#own;
  }

  /**
   * Raises the horizon, given the lowest bound that the other members have announced. That bound is not stored, because
   * it would not apply to a member that joins later.
   */
  observe(others: number): void {
    this.stamp = Math.max(this.stamp, Math.min(this.#own, others));
  }
}
