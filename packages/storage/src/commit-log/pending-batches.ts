/**
 * Which batch an answer waits for. On a node that is alone: the one that wrote the record, until it is durable. Where others have to agree, too: every
 * batch above the last one that they agreed on, also when it is durable here.
 */

/** How far the other replicas have agreed. */
export interface Agreed {
  /** Nothing up to this batch is waited for any more. It only rises. */
  readonly agreedBatch: number;
}

export class PendingBatches {
  /** The newest batch of which something may stand below the active memtable. */
  frozenBatch = 0;
  readonly #log: { pendingBatch(batchLow: number): number };
  #agreed: Agreed | undefined;

  constructor(log: { pendingBatch(batchLow: number): number }) {
    this.#log = log;
  }

  /** From now on answers wait until others agree, too. */
  waitFor(agreed: Agreed): void {
    this.#agreed = agreed;
  }

  /** Undefined: nobody else has to agree. */
  get agreedBatch(): number | undefined {
    return this.#agreed?.agreedBatch;
  }

  /** Of a record that the batch with these low 32 bits wrote; 0: it is not waited for. */
  of(batchLow: number): number {
    if (this.#agreed === undefined) return this.#log.pendingBatch(batchLow);
    const { agreedBatch } = this.#agreed;
    const ahead = (batchLow - agreedBatch) | 0;
    return ahead > 0 ? agreedBatch + ahead : 0;
  }

  /** Of what stands in tables, or nowhere: which batch wrote it, or deleted it, nobody knows there. */
  get below(): number {
    return this.#agreed !== undefined && this.frozenBatch > this.#agreed.agreedBatch ? this.frozenBatch : 0;
  }
}
