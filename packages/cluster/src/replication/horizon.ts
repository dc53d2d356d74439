/**
 * The smallest stamp that any node may still bring to a leader, by a hint or by a write that is not answered yet. Every node says its own to all, and never
 * goes below that. So a tombstone below the smallest of them has nothing left to hide, and a hint below it was delivered long ago.
 */
export class Horizon {
  #own = 0;
  #others = 0;

  /** What this node says of itself. */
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
