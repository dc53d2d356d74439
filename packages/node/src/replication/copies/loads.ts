/** What has to come from the disk before an answer can be given: asked for once, and there at a later call, for all that ask in its turn. */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import { runAside } from '@torc/storage/run-aside';
import { NEEDS_LOAD } from '@torc/storage/read/needs-disk';

export class Loads {
  readonly #clock: Clock;
  /** Whether it has arrived, by what it is for. */
  readonly #arrived = new Map<string, boolean>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * What `work` gives; undefined: `load` is bringing what it lacks. Once that is there `work` may wait for the disk: it finds nearly everything in memory.
   */
  answer<T>(name: string, work: (mayWait: boolean) => T, load: () => Promise<void>): T | undefined {
    const hasArrived = this.#arrived.get(name);
    if (hasArrived === false) return undefined;
    if (hasArrived === true) this.#clock.onTurnEnd(() => this.#letGo(name));
    try {
      return work(hasArrived === true);
    } catch (error) {
      // The engine has reported the damage, and another replica will lead.
      if (error instanceof DamageError || error instanceof DiskError) return undefined;
      if (error !== NEEDS_LOAD) throw error;
    }
    this.#arrived.set(name, false);
    void runAside(this.#clock, this.#load(name, load));
    return undefined;
  }

  #letGo(name: string): void {
    if (this.#arrived.get(name) === true) this.#arrived.delete(name);
  }

  async #load(name: string, load: () => Promise<void>): Promise<void> {
    try {
      // Not from within this call: it may commit what is open, and a turn of the protocol is under way.
      await Promise.resolve();
      await load();
      this.#arrived.set(name, true);
    } catch (error) {
      // It is asked for again.
      this.#arrived.delete(name);
      if (!(error instanceof DamageError)) throw error;
    }
  }
}
