/**
 * A coarse clock for `departure-detector.ts`, shared by all connections of a server.
 *
 * 1. Time is counted in ticks, so a stall of this node counts as one. A command and the end of its connection may have
 *    arrived together, and be read before and after that stall.
 * 2. The timer runs only shortly after some input, and while a connection is watched.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

const TICK_MS = 25;

/** A client that closes its connection this long after its last command has waited for the reply, and given up. */
export const GAVE_UP_TICKS = 4;

/** A socket that has been read for this long has delivered any input or close that was already waiting. */
export const POLLED_TICKS = 2;

export interface WatchedConnection {
  /** Called at each tick, until it returns false. */
  check(nowMs: number): boolean;
}

export class DepartureTimer {
  tickCount = 0;
  /** The time of the last tick, or at which the timer was started. */
  tickedMs = 0;
  readonly #clock: Clock;
  readonly #watched = new Set<WatchedConnection>();
  #markedTick = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns `tickCount`, and keeps it advancing for at least `GAVE_UP_TICKS`. */
  mark(): number {
    if (this.#timer === undefined) this.#start();
    return (this.#markedTick = this.tickCount);
  }

  watch(connection: WatchedConnection): void {
    this.#watched.add(connection);
    this.mark();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #start(): void {
    if (this.#isClosed) return;
    this.tickedMs = this.#clock.monotonicMs();
    this.#timer = this.#clock.setTimer(TICK_MS, this.#tick);
  }

  readonly #tick = (): void => {
    this.tickCount += 1;
    this.#timer = undefined;
    if (this.#watched.size > 0 || this.tickCount - this.#markedTick < GAVE_UP_TICKS) this.#start();
    for (const connection of this.#watched) if (!connection.check(this.tickedMs)) this.#watched.delete(connection);
  };
}
