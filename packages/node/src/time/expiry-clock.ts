/**
 * The time that expiry is judged by: wall time that never goes backwards. When the wall clock is set back, it goes on from
 * where it was at the pace of the monotonic clock: what has expired stays expired, and what is written then still
 * expires in time.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Engine } from '@torc/storage/engine';
import { STATE_WALL_MS } from '@torc/storage/state-names';

type Clocks = Pick<Clock, 'monotonicMs' | 'wallMs'>;

export class ExpiryClock {
  readonly #clock: Clocks;
  #lastMs: number;
  #lastMonotonicMs: number;

  /** `leastMs`: the time is not before this; an earlier start had come so far. */
  constructor(clock: Clocks, leastMs: number) {
    this.#clock = clock;
    this.#lastMs = leastMs;
    this.#lastMonotonicMs = clock.monotonicMs();
  }

  /** How far it is ahead of the wall clock, which has been set back by so much. */
  aheadMs(): number {
    return Math.max(0, this.wallMs() - this.#clock.wallMs());
  }

  /** Whole ms since 1970. */
  wallMs(): number {
    // In the other order, a pause between the two readings would be counted twice, and the time would stay ahead.
    const wallMs = this.#clock.wallMs();
    const monotonicMs = this.#clock.monotonicMs();
    const steadyMs = this.#lastMs + monotonicMs - this.#lastMonotonicMs;
    this.#lastMs = Math.max(wallMs, steadyMs);
    this.#lastMonotonicMs = monotonicMs;
    return Math.floor(this.#lastMs);
  }
}

/** Makes a time durable, so that no later start judges expiry by an earlier one. Settles with false if the disk is full. */
export function saveExpiryTime(engine: Engine, wallMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    engine.setStatesLater([[STATE_WALL_MS, wallMs]], resolve);
  });
}
