/**
 * The smallest stamp that can still reach a leader, in a hint or an unanswered write. Each node announces its own lower
 * bound, which never falls. Below the minimum of all bounds, tombstones may be dropped and hints are duplicates.
 */
export class Horizon {
  #own = 0;
  #others = 0;

  /** The bound that this node has announced. */
  get own(): number {
    return this.#own;
  }

  get stamp(): number {
    return Math.min(this.#own, this.#others);
  }

  announce(stamp: number): number {
    this.#own = Math.max(this.#own, stamp);
    return this.#own;
  }

  observe(stamp: number): void {
    this.#others = Math.max(this.#others, stamp);
  }
}
