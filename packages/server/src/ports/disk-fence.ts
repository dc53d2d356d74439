/**
 * A disk wrapper that simulates a killed process. Calling `fence` cuts the node off from its files.
 *
 * 1. Before `fence`, every call passes through unchanged.
 * 2. After `fence`, synchronous calls throw an error with code `io`. Asynchronous calls never settle, because their
 *    caller is considered dead.
 * 3. `fence` resolves when pending calls have finished and every file is closed. Another node may then use the disk.
 */
import { DiskError } from '@torc/base/errors';
import { DiskDecorator } from '@torc/base/ports/disk-decorator';

export class FencedDisk extends DiskDecorator {
  readonly #pending = new Set<Promise<unknown>>();
  #isFenced = false;

  async fence(): Promise<void> {
    this.#isFenced = true;
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending);
    for (const file of this.openFiles) file.close();
  }

  protected now<T>(path: string, call: () => T): T {
    if (this.#isFenced) throw new DiskError('io', path, 'the node was killed');
    return call();
  }

  protected later<T>(call: () => Promise<T>): Promise<T> {
    if (this.#isFenced) return new Promise(() => {});
    const work = call();
    const ended: Promise<unknown> = work.then(
      () => this.#pending.delete(ended),
      () => this.#pending.delete(ended),
    );
    this.#pending.add(ended);
    return new Promise((resolve, reject) => {
      work.then(
        (value) => {
          if (!this.#isFenced) resolve(value);
        },
        (error: unknown) => {
          if (!this.#isFenced) reject(error);
        },
      );
    });
  }
}
