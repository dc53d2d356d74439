/** Decides when a command that builds a collection yields. It stores pages only at a yield, so bytes count too. */

/** The number of entries, elements or members that a sliced command handles between two yields. */
export const ENTRIES_PER_YIELD = 64;

/** An element counts once more for each 4 KiB. */
const WORK_BYTES_BITS = 12;

export class YieldPacer {
  #work = 0;

  /** Counts one element, and returns whether the command should yield now. */
  shouldYield(elementBytes: number): boolean {
    this.#work += 1 + (elementBytes >> WORK_BYTES_BITS);
    if (this.#work < ENTRIES_PER_YIELD) return false;
    this.#work = 0;
    return true;
  }
}
