/**
 * Maps batches of the local commit log to the replication appends that carry their changes to followers. A read must
 * wait until its record's append is committed, but the storage engine knows only the record's batch.
 */
import { assert } from '@torc/base/assert';

interface PendingBatch {
  readonly batch: number;
  /** The sequence number of the last replication append that carries changes from this batch. */
  number: number;
}

export class LogBatchToReplicationAppendMap {
  /**
   * The number of the newest commit log batch that is committed on a majority. A read can return a record at once if
   * the record was written in this batch or an earlier one.
   */
  agreedBatch: number;
  /** Uncommitted batches, in order. */
  readonly #pending: PendingBatch[] = [];
  #durableBatch: number;

  constructor(durableBatch: number) {
    this.#durableBatch = durableBatch;
    this.agreedBatch = durableBatch;
  }

  /** Records that changes in commit log batch `batch` are replicated in the append with sequence number `number`. */
  wrote(batch: number, number: number): void {
    const last = this.#pending.at(-1);
    assert(last === undefined || last.batch <= batch, 'changes are written in the order of their batches');
    assert(last === undefined || last.number <= number, 'changes are written in the order of their appends');
    assert(batch > this.#durableBatch, 'a durable batch gets no further changes');
    if (last?.batch === batch) last.number = number;
    else this.#pending.push({ batch, number });
    this.#agree();
  }

  /**
   * Returns the sequence number of the replication append that must be committed before a read may return a record from
   * log batch `batch`. Returns 0 if the read need not wait.
   *
   * For a record from an SSTable, `batch` is only an upper bound on the batch that wrote it. The returned append
   * therefore covers all earlier batches too.
   */
  appendOf(batch: number): number {
    for (let i = this.#pending.length - 1; i >= 0; i -= 1) {
      const pending = this.#pending[i] as PendingBatch;
      if (pending.batch <= batch) return pending.number;
    }
    return 0;
  }

  durable(batch: number): void {
    assert(batch >= this.#durableBatch, 'batches become durable in order');
    this.#durableBatch = batch;
    this.#agree();
  }

  /**
   * Records that the replication appends with sequence numbers up to `number` are committed, in every partition that
   * this node leads.
   */
  committed(number: number): void {
    let done = 0;
    while (done < this.#pending.length && (this.#pending[done] as PendingBatch).number <= number) done += 1;
    if (done > 0) this.#pending.splice(0, done);
    this.#agree();
  }

  clear(): void {
    this.#pending.length = 0;
    this.#agree();
  }

  #agree(): void {
    const first = this.#pending.at(0);
    const agreed = first === undefined || first.batch > this.#durableBatch ? this.#durableBatch : first.batch - 1;
    assert(agreed >= this.agreedBatch, 'a committed batch stays committed');
    this.agreedBatch = agreed;
  }
}
