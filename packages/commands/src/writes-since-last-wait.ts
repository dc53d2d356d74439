/** Tracks the writes that WAIT applies to: the connection's writes since its last successful WAIT. */

/**
 * The base-2 logarithm of the bits per word in the sparse bit set that records which hash ranges a connection has
 * written. The set must be compact, because a busy connection may write to every range and never call WAIT.
 */
const WORD_SHIFT = 4;
const WORD_BITS: number = 1 << WORD_SHIFT;

export class WritesSinceLastWait {
  #words: Map<number, number> | undefined;
  /** The minimum, over the forwarded writes, of the number of replicas known to have the write. */
  #replicaCount = Number.POSITIVE_INFINITY;
  #hasLocalWrites = false;
  /**
   * Set by a successful WAIT. The next write then clears the tracked writes; until then, another WAIT applies to the
   * same writes.
   */
  #isSealed = false;

  get rangeIds(): number[] {
    const rangeIds: number[] = [];
    for (const [word, bits] of this.#words ?? []) {
      for (let bit = 0; bit < WORD_BITS; bit += 1) if ((bits >>> bit) & 1) rangeIds.push(word * WORD_BITS + bit);
    }
    return rangeIds;
  }

  /** Returns the number of replicas that are known to have all of the writes, out of `replicas`. */
  confirmedReplicaCount(replicas: number): number {
    return Math.min(this.#replicaCount, this.#hasLocalWrites ? Math.floor(replicas / 2) + 1 : replicas);
  }

  /**
   * Records a write that this node ran as leader. The connection's later replies are held until a majority has the
   * write.
   */
  addLocal(rangeId: number): void {
    this.#add(rangeId);
    this.#hasLocalWrites = true;
  }

  addForwarded(rangeId: number, replicaCount: number): void {
    this.#add(rangeId);
    this.#replicaCount = Math.min(this.#replicaCount, replicaCount);
  }

  /** Records how many replicas have all of the tracked writes, as reported by the partitions' leaders. */
  confirm(replicaCount: number): void {
    this.#replicaCount = replicaCount;
    this.#hasLocalWrites = false;
  }

  seal(): void {
    this.#isSealed = true;
  }

  #add(rangeId: number): void {
    const words = (this.#words ??= new Map<number, number>());
    if (this.#isSealed) {
      words.clear();
      this.#replicaCount = Number.POSITIVE_INFINITY;
      this.#hasLocalWrites = false;
      this.#isSealed = false;
    }
    const word = rangeId >>> WORD_SHIFT;
    words.set(word, (words.get(word) ?? 0) | (1 << (rangeId % WORD_BITS)));
  }
}
