/**
 * Waits for a batch of the log to become durable. Batches settle in order, but for a refused one: that is the newest.
 */
import { Refusal } from '@torc/base/errors';
import { stoppedBy } from './log-ports.ts';

/** `refused`: nothing of the batch was kept. `stopped`: nobody can say. */
export type BatchFate = 'durable' | 'refused' | 'stopped';

interface BatchWait {
  readonly batch: number;
  readonly settled: (fate: BatchFate) => void;
}

export class BatchWaits {
  #waits: BatchWait[] = [];
  #durable = 0;
  #stopped: Error | undefined;

  /**
   * Settles with `true` when the batch is durable, `false` when it was refused. Rejects with a `Refusal` `stopped` when nobody can
   * say. To be called as `listen` is.
   */
  wait(batch: number): Promise<boolean> {
    if (batch <= this.#durable) return Promise.resolve(true);
    return new Promise((resolve, reject) => {
      this.listen(batch, (fate) => {
        if (fate !== 'stopped') resolve(fate === 'durable');
        else reject(this.#stopped ?? new Refusal('stopped', 'the log stopped'));
      });
    });
  }

  /**
   * Calls `settled` once, at once when the batch is durable already; batch 0 stands for what always was. To be called in the turn in
   * which the batch is open or under way, before anything else runs: of a batch that was refused before nothing is remembered.
   */
  listen(batch: number, settled: (fate: BatchFate) => void): void {
    if (batch <= this.#durable) settled('durable');
    else if (this.#stopped !== undefined) settled('stopped');
    else this.#waits.push({ batch, settled });
  }

  durable(batch: number): void {
    this.#durable = Math.max(this.#durable, batch);
    this.#settle('durable', (wait) => wait <= batch);
  }

  refused(batch: number): void {
    this.#settle('refused', (wait) => wait === batch);
  }

  stopped(error: Error): void {
    this.#stopped = stoppedBy(error);
    this.#settle('stopped', () => true);
  }

  #settle(fate: BatchFate, which: (batch: number) => boolean): void {
    const waits = this.#waits;
    if (waits.length === 0) return;
    this.#waits = [];
    const settled: BatchWait[] = [];
    for (const wait of waits) (which(wait.batch) ? settled : this.#waits).push(wait);
    for (const wait of settled) wait.settled(fate);
  }
}
