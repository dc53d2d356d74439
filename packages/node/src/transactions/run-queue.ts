/**
 * Limits the number and the memory of the commands across slots that run on a node.
 *
 * 1. Commands that wait start in the order of their arrival. A small one does not wait for memory.
 * 2. The oldest running command may always grow, and so may the only one that has memory. Every command within the
 *    limits can thus finish.
 * 3. Any other command that cannot grow must abort its transaction and queue again, so none waits here with locks.
 */
import { MAX_RUNNING_COMMANDS } from './limits.ts';

export class RunQueue<Run> {
  /** The memory of each running command, oldest first. */
  readonly #running = new Map<Run, number>();
  readonly #waiting = new Map<Run, { readonly bytes: number; readonly wake: () => void }>();
  readonly #maxBytes: number;
  #usedBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Returns a promise if the command must wait. It also resolves if the command leaves the queue. */
  enter(run: Run, bytes: number): Promise<void> | undefined {
    if ((bytes === 0 || this.#waiting.size === 0) && this.#tryStart(run, bytes)) return undefined;
    return new Promise((wake) => void this.#waiting.set(run, { bytes, wake }));
  }

  /** Changes the memory of a running command. Returns false if it would exceed the budget. */
  resize(run: Run, bytes: number): boolean {
    const growth = bytes - (this.#running.get(run) ?? bytes);
    if (growth === 0) return true;
    const mayExceed = this.#running.keys().next().value === run || this.#running.get(run) === this.#usedBytes;
    if (growth > 0 && !this.#fits(growth) && !mayExceed) return false;
    this.#running.set(run, bytes);
    this.#usedBytes += growth;
    if (growth < 0) this.#startWaiting();
    return true;
  }

  leave(run: Run): void {
    this.#usedBytes -= this.#running.get(run) ?? 0;
    this.#running.delete(run);
    this.#waiting.get(run)?.wake();
    this.#waiting.delete(run);
    this.#startWaiting();
  }

  #startWaiting(): void {
    for (const [run, { bytes, wake }] of this.#waiting) {
      if (!this.#tryStart(run, bytes)) return;
      this.#waiting.delete(run);
      wake();
    }
  }

  #tryStart(run: Run, bytes: number): boolean {
    const lacksMemory = bytes > 0 && this.#usedBytes > 0 && !this.#fits(bytes);
    if (lacksMemory || this.#running.size >= MAX_RUNNING_COMMANDS) return false;
    this.#running.set(run, bytes);
    this.#usedBytes += bytes;
    return true;
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes + bytes <= this.#maxBytes;
  }
}
