/** Tells the connections that hold replies to hints about the sync of a log batch. They share one wait per batch. */
import type { Clock } from '@torc/base/ports/clock';
import { runInBackground } from '@torc/storage/background-errors';
import type { Engine } from '@torc/storage/engine';

export interface LocalSyncWaiter {
  /** Runs in a microtask, because the log may sync in the middle of a command. */
  onSynced(batch: number, isDurable: boolean): void;
}

export class LocalSyncWaits {
  readonly #engine: Pick<Engine, 'whenDurable'>;
  readonly #clock: Clock;
  #newest: { readonly batch: number; readonly waiters: LocalSyncWaiter[] } | undefined;

  constructor(engine: Pick<Engine, 'whenDurable'>, clock: Clock) {
    this.#engine = engine;
    this.#clock = clock;
  }

  /** `batch` must be the open one. */
  add(batch: number, waiter: LocalSyncWaiter): void {
    if (this.#newest?.batch === batch) return void this.#newest.waiters.push(waiter);
    const wait = { batch, waiters: [waiter] };
    this.#newest = wait;
    const settle = (isDurable: boolean): void => {
      if (this.#newest === wait) this.#newest = undefined;
      for (const one of wait.waiters) one.onSynced(batch, isDurable);
    };
    void runInBackground(
      this.#clock,
      this.#engine.whenDurable(batch).then(settle, () => settle(false)),
    );
  }
}
