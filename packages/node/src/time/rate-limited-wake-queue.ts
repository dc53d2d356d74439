/** A first-in, first-out queue of waiting commands. It wakes only a few in each event-loop turn. */

export class RateLimitedWakeQueue {
  readonly #defer: (wake: () => void) => void;
  readonly #wakeCount: () => number;
  readonly #waiters: (() => void)[] = [];
  #isScheduled = false;

  /**
   * `defer` calls back at the end of the turn, or later. `wakeCount` then returns how many waiters may continue. After
   * it has returned 0, call `schedule` again.
   */
  constructor(defer: (wake: () => void) => void, wakeCount: () => number) {
    this.#defer = defer;
    this.#wakeCount = wakeCount;
  }

  get length(): number {
    return this.#waiters.length;
  }

  /** `isFirst` keeps the place of a waiter that was woken in vain. */
  wait(isFirst = false): Promise<void> {
    return new Promise((resolve) => {
      if (isFirst) this.#waiters.unshift(resolve);
      else this.#waiters.push(resolve);
      this.schedule();
    });
  }

  /** Wakes waiters soon. It continues in later turns, because a woken client may have gone. */
  schedule(): void {
    if (this.#isScheduled || this.#waiters.length === 0) return;
    this.#isScheduled = true;
    this.#defer(() => {
      this.#isScheduled = false;
      this.wakeNow();
    });
  }

  wakeNow(): void {
    const woken = this.#waiters.splice(0, this.#wakeCount());
    for (const wake of woken) wake();
    if (woken.length > 0) this.schedule();
  }
}
