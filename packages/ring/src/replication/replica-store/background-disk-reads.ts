/**
 * Lets the synchronous replication protocol read from disk: a first call starts the load, and a later call gets the
 * result.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import { runInBackground } from '@torc/storage/background-errors';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';

export class BackgroundDiskReads {
  readonly #clock: Clock;
  readonly #onLoaded: () => void;
  /** Whether each load has finished, keyed by the name passed to `answer`. */
  readonly #arrived = new Map<string, boolean>();

  constructor(clock: Clock, onLoaded: () => void) {
    this.#clock = clock;
    this.#onLoaded = onLoaded;
  }

  /**
   * Runs `work` and returns its result. If `work` needs data from disk, this starts `load` in the background and
   * returns `undefined`, and the caller must call again with the same name. Once the load has finished, `work` is
   * allowed to block on the disk, because nearly all of its data is in memory by then.
   */
  answer<T>(nameOf: () => string, work: (mayWait: boolean) => T, load: () => Promise<void>): T | undefined {
    const hasArrived = this.#arrived.size === 0 ? undefined : this.#arrived.get(nameOf());
    if (hasArrived === false) return undefined;
    if (hasArrived === true) this.#releaseAfterTurn(nameOf());
    try {
      return work(hasArrived === true);
    } catch (error) {
      // A failed read needs no handling here. The storage engine has already reported the damage or disk error, and
      // another replica will take over as leader.
      if (error instanceof DamageError || error instanceof DiskError) return undefined;
      if (error !== NEEDS_DISK_ERROR) throw error;
    }
    const name = nameOf();
    this.#arrived.set(name, false);
    void runInBackground(this.#clock, this.#load(name, load));
    return undefined;
  }

  #releaseAfterTurn(name: string): void {
    this.#clock.onTurnEnd(() => {
      if (this.#arrived.get(name) === true) this.#arrived.delete(name);
    });
  }

  async #load(name: string, load: () => Promise<void>): Promise<void> {
    try {
      // Defer the load: it may commit the open log batch, which must not happen during a call from the replication
      // protocol.
      await Promise.resolve();
      await load();
      this.#arrived.set(name, true);
      this.#onLoaded();
    } catch (error) {
      // Forget the load, so that the next call of `answer` retries it.
      this.#arrived.delete(name);
      if (!(error instanceof DamageError)) throw error;
    }
  }
}
