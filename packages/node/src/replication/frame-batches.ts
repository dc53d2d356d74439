/** Maps commit log batches to frames. A read must wait for its record's frame, but the engine knows only the batch. */

interface Framed {
  readonly batch: number;
  /** The last frame that carries changes of the batch. */
  number: number;
}

export class FrameBatches {
  /** Records in batches up to this one may be read at once. Every read checks it. */
  agreedBatch: number;
  /** Uncommitted batches, in order. */
  readonly #framed: Framed[] = [];
  #durableBatch: number;

  constructor(durableBatch: number) {
    this.#durableBatch = durableBatch;
    this.agreedBatch = durableBatch;
  }

  /** Notes that changes in this batch are sent in this frame. */
  wrote(batch: number, number: number): void {
    const last = this.#framed.at(-1);
    if (last?.batch === batch) last.number = number;
    else this.#framed.push({ batch, number });
    this.#agree();
  }

  /**
   * The frame that a reader of this batch waits for, or 0. For a record in a table the engine knows only an upper bound
   * of the batch, so this is the last frame of that batch or an earlier one.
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

  clear(): void {
    this.#framed.length = 0;
    this.#agree();
  }

  #agree(): void {
    const first = this.#framed.at(0);
    this.agreedBatch = first === undefined || first.batch > this.#durableBatch ? this.#durableBatch : first.batch - 1;
  }
}
