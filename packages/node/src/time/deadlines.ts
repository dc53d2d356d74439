/**
 * Deadlines of requests: thousands are set in a second, and nearly all are taken back. A timer each would cost more than the
 * messages do, so those of one tick share a list, and one timer waits for the first tick that has any.
 *
 * 1. Nobody expires early. Late by a tick, and by whatever the event loop is late.
 * 2. `expired` may set and take back deadlines, its own too.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

const TICK_MS = 16;

/** What waits. It is in one list at most, so that setting it makes no object. */
export abstract class Deadline {
  /** @internal */
  tick = -1;
  /** @internal */
  before: Deadline | undefined;
  /** @internal */
  after: Deadline | undefined;

  abstract expired(): void;
}

export class Deadlines {
  readonly #clock: Clock;
  /** The first of each tick's list. A tick whose last one was taken back keeps an empty list until its time comes. */
  readonly #ticks = new Map<number, Deadline | undefined>();
  #timer: Timer | undefined;
  #timerTick = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `atMs`: by the monotonic clock. */
  set(deadline: Deadline, atMs: number): void {
    const tick = Math.ceil(atMs / TICK_MS);
    const first = this.#ticks.get(tick);
    deadline.tick = tick;
    deadline.before = undefined;
    deadline.after = first;
    if (first !== undefined) first.before = deadline;
    this.#ticks.set(tick, deadline);
    if (tick < this.#timerTick) this.#wait(tick);
  }

  /** It will not expire. Of one that is not set this does nothing. */
  cancel(deadline: Deadline): void {
    const { tick, before, after } = deadline;
    if (tick < 0) return;
    deadline.tick = -1;
    // A dead one in the old generation would keep its young neighbours alive.
    deadline.before = undefined;
    deadline.after = undefined;
    if (after !== undefined) after.before = before;
    if (before === undefined) this.#ticks.set(tick, after);
    else before.after = after;
  }

  #wait(tick: number): void {
    this.#timer?.cancel();
    this.#timerTick = tick;
    this.#timer = this.#clock.setTimer(Math.max(tick * TICK_MS - this.#clock.monotonicMs(), 0), this.#ring);
  }

  readonly #ring = (): void => {
    const now = Math.floor(this.#clock.monotonicMs() / TICK_MS);
    this.#timerTick = Number.POSITIVE_INFINITY;
    const due = [...this.#ticks.keys()].filter((tick) => tick <= now).sort((a, b) => a - b);
    for (const tick of due) {
      for (let next = this.#ticks.get(tick); next !== undefined; next = this.#ticks.get(tick)) {
        this.cancel(next);
        next.expired();
      }
      this.#ticks.delete(tick);
    }
    let first = Number.POSITIVE_INFINITY;
    for (const tick of this.#ticks.keys()) first = Math.min(first, tick);
    if (first < this.#timerTick) this.#wait(first);
  };
}
