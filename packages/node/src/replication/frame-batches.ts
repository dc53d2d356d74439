/**
 * Which frame has what a batch of the log wrote. A read that shows a record waits for the record's frame; the engine knows only the record's batch.
 */

interface Framed {
  readonly batch: number;
  /** The last frame with anything of the batch. */
  number: number;
}

export class FrameBatches {
  /** Records of batches up to this one may be shown at once. Every read looks at it. */
  agreedBatch: number;
  /** In order; those that are committed are gone. */
  readonly #framed: Framed[] = [];
  #durableBatch: number;

  constructor(durableBatch: number) {
    this.#durableBatch = durableBatch;
    this.agreedBatch = durableBatch;
  }

  /** Changes of a command are in this batch, and leave with this frame. */
  wrote(batch: number, number: number): void {
    const last = this.#framed.at(-1);
    if (last?.batch === batch) last.number = number;
    else this.#framed.push({ batch, number });
    this.#agree();
  }

  /**
   * The frame that a reader waits for to whom the engine named this batch; 0: none. Of a record in a table the engine knows only by when it was
   * written: so that is the last frame with anything of the batch, or of an earlier one.
   */
  frameOf(batch: number): number {
    for (let i = this.#framed.length - 1; i >= 0; i -= 1) {
      const framed = this.#framed[i] as Framed;
      if (framed.batch <= batch) return framed.number;
    }
    return 0;
  }

  durable(batch: number): void {
    this.#durableBatch = batch;
    this.#agree();
  }

  /** Everything up to this frame is committed, in all partitions that are led here. */
  committed(number: number): void {
    let done = 0;
    while (done < this.#framed.length && (this.#framed[done] as Framed).number <= number) done += 1;
    if (done > 0) this.#framed.splice(0, done);
    this.#agree();
  }

  /** Nothing is led here any more. */
  clear(): void {
    this.#framed.length = 0;
    this.#agree();
  }

  #agree(): void {
    const first = this.#framed.at(0);
    this.agreedBatch = first === undefined || first.batch > this.#durableBatch ? this.#durableBatch : first.batch - 1;
  }
}
