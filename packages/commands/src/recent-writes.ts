/** The writes that WAIT covers: those of its connection since the last WAIT that reached its count. */

/** Arcs are a sparse bit set, because a busy connection writes to all of them and may never call WAIT. */
const WORD_SHIFT = 4;
const WORD_BITS: number = 1 << WORD_SHIFT;

export class RecentWrites {
  #words: Map<number, number> | undefined;
  /** The fewest copies that a forwarded write is known to have. */
  #copies = Number.POSITIVE_INFINITY;
  #hasLocalWrites = false;
  /** The next write begins a new set. Until then a further WAIT is about the same writes. */
  #isSealed = false;

  get arcs(): number[] {
    const arcs: number[] = [];
    for (const [word, bits] of this.#words ?? []) {
      for (let bit = 0; bit < WORD_BITS; bit += 1) if ((bits >>> bit) & 1) arcs.push(word * WORD_BITS + bit);
    }
    return arcs;
  }

  /** The number of copies that all writes are known to have, given their number of replicas. */
  copiesOf(replicas: number): number {
    return Math.min(this.#copies, this.#hasLocalWrites ? Math.floor(replicas / 2) + 1 : replicas);
  }

  /** A write ran on this node as its leader. Later replies are held until a majority has it. */
  addLocal(arc: number): void {
    this.#add(arc);
    this.#hasLocalWrites = true;
  }

  addForwarded(arc: number, copies: number): void {
    this.#add(arc);
    this.#copies = Math.min(this.#copies, copies);
  }

  /** Records the number of copies that the leaders have reported. */
  confirm(copies: number): void {
    this.#copies = copies;
    this.#hasLocalWrites = false;
  }

  seal(): void {
    this.#isSealed = true;
  }

  #add(arc: number): void {
    const words = (this.#words ??= new Map<number, number>());
    if (this.#isSealed) {
      words.clear();
      this.#copies = Number.POSITIVE_INFINITY;
      this.#hasLocalWrites = false;
      this.#isSealed = false;
    }
    const word = arc >>> WORD_SHIFT;
    words.set(word, (words.get(word) ?? 0) | (1 << (arc % WORD_BITS)));
  }
}
