/**
 * Tracks callers waiting for log batches to become durable. Batches complete in order, except that the newest batch can
 * be rejected while an older one is still syncing.
 */
import { Refusal } from '@torc/base/errors';
import { logFailedError } from './log-ports.ts';

/**
 * The outcome of a log batch. `refused` means that none of the batch was stored. `stopped` means that the log failed,
 * and it is unknown whether the batch was stored.
 */
export type BatchOutcome = 'durable' | 'refused' | 'stopped';

interface BatchWaiter {
  readonly batch: number;
  readonly settled: (outcome: BatchOutcome) => void;
}

export class BatchDurabilityWaiters {
  #waits: BatchWaiter[] = [];
  #durable = 0;
  #stopped: Error | undefined;

  /**
   * Resolves with `true` when the batch is durable, or with `false` if the log rejected it. If the log fails and the
   * batch's outcome is unknown, the promise rejects with a `Refusal` error (`stopped`). Call this while the batch is
   * still being filled or synced, because rejected batches are not remembered.
   */
  wait(batch: number): Promise<boolean> {
    if (batch <= this.#durable) return Promise.resolve(true);
    return new Promise((resolve, reject) => {
      this.listen(batch, (outcome) => {
        if (outcome !== 'stopped') resolve(outcome === 'durable');
        else reject(this.#stopped ?? new Refusal('stopped', 'the commit log failed'));
      });
    });
  }

  /**
   * Calls `settled` once, with the outcome of the given log batch. The call is immediate if the batch is already
   * durable, which batch 0 always is. Register the callback while the batch is still being filled or synced, with no
   * await in between. A later call would miss a rejection, because rejected batches are not remembered.
   */
  listen(batch: number, settled: (outcome: BatchOutcome) => void): void {
    if (batch <= this.#durable) settled('durable');
    else if (this.#stopped !== undefined) settled('stopped');
    else this.#waits.push({ batch, settled });
  }

  durable(batch: number): void {
    this.#durable = Math.max(this.#durable, batch);
    if (this.#waits.length > 0) this.#settle('durable', 0, batch);
  }

  refused(batch: number): void {
    this.#settle('refused', batch, batch);
  }

  stopped(error: Error): void {
    this.#stopped = logFailedError(error);
    this.#settle('stopped', 0, Number.POSITIVE_INFINITY);
  }

  #settle(outcome: BatchOutcome, firstBatch: number, lastBatch: number): void {
    const waits = this.#waits;
    this.#waits = [];
    const settled: BatchWaiter[] = [];
    for (const wait of waits) (wait.batch >= firstBatch && wait.batch <= lastBatch ? settled : this.#waits).push(wait);
    for (const wait of settled) wait.settled(outcome);
  }
}
