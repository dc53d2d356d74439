/**
 * Determines which commit log batch must be committed before a record may be sent in a reply. On a standalone node, the
 * reply waits until the batch that wrote the record is durable. With replication, local durability is not enough: the
 * reply waits until the replicas have committed that batch.
 */

/** Reports replication progress: the newest batch of this node's commit log that the replicas have committed. */
export interface LogBatchReplicationProgress {
  /** Replication has committed all log batches up to and including this batch number. The number never decreases. */
  readonly agreedBatch: number;
}

export class PendingBatches {
  /**
   * The number of the newest log batch whose records may be in frozen memtables or tables, rather than in the active
   * memtable.
   */
  frozenBatch = 0;
  readonly #log: { pendingBatch(batchLow: number): number };
  #replication: LogBatchReplicationProgress | undefined;

  constructor(log: { pendingBatch(batchLow: number): number }) {
    this.#log = log;
  }

  /**
   * From now on, a reply must wait until replication has committed the log batch that it depends on. `agreed` reports
   * the commit progress.
   */
  waitFor(agreed: LogBatchReplicationProgress): void {
    this.#replication = agreed;
  }

  /** The newest log batch that replication has committed. Undefined if replies do not wait for replication. */
  get agreedBatch(): number | undefined {
    return this.#replication?.agreedBatch;
  }

  /**
   * Returns the log batch that must be committed before a record may be sent to a client, or 0 if no wait is needed.
   * `batchLow` is the low 32 bits of the number of the batch that wrote the record.
   */
  of(batchLow: number): number {
    if (this.#replication === undefined) return this.#log.pendingBatch(batchLow);
    const { agreedBatch } = this.#replication;
    const ahead = (batchLow - agreedBatch) | 0;
    return ahead > 0 ? agreedBatch + ahead : 0;
  }

  /**
   * The log batch that a reply must wait for if the key that was read is absent or was found in a table. It is 0 if no
   * wait is needed. For such a key, the batch that last wrote or deleted it is unknown. The reply therefore waits until
   * replication has committed `frozenBatch`, the newest batch that could have done so.
   */
  get forUnknownBatch(): number {
    return this.#replication !== undefined && this.frozenBatch > this.#replication.agreedBatch ? this.frozenBatch : 0;
  }
}
