/** A first-in, first-out queue of waiting commands. It wakes only a few in each event-loop turn. */
import type { Clock } from '@torc/base/ports/clock';

export class RateLimitedWakeQueue {
  readonly #clock: Clock;
  readonly #wakeCount: () => number;
  readonly #waiters: (() => void)[] = [];
  #isScheduled = false;

  /** `wakeCount` returns how many waiters may continue now. After it has returned 0, call `schedule` again. */
  constructor(clock: Clock, wakeCount: () => number) {
    this.#clock = clock;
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

  /** Wakes waiters at the end of this turn. It continues in later turns, because a woken client may have gone. */
  schedule(): void {
    if (this.#isScheduled || this.#waiters.length === 0) return;
    this.#isScheduled = true;
    this.#clock.onTurnEnd(() => {
      this.#isScheduled = false;
      const woken = this.#waiters.splice(0, this.#wakeCount());
      for (const wake of woken) wake();
      if (woken.length > 0) this.schedule();
    });
  }
}
