/**
 * The virtual clock of one simulated node. Its wall clock can drift and jump, and its event loop can be blocked.
 *
 * 1. Monotonic time is the scheduler's time, plus any time for which a synchronous step has blocked this node
 *    (`block`). Only this node is delayed, not the rest of the simulation.
 * 2. A timer that becomes due while its node is blocked runs when the block ends. `lagMs` reports the delay.
 * 3. After `kill`, no callback of this clock ever runs again.
 * 4. CPU time (`compute`) blocks the node too, but does not end its turn. The events that became due during one turn
 *    thus form the next, and a busy node has larger batches, as a real one does.
 *
 * The wall clock is `startMs + rate * time + offset`. A jump changes the offset in either direction.
 */
import { assert } from '@torc/base/assert';
import type { Clock, ThreadWaits, Timer } from '@torc/base/ports/clock';
import type { Scheduler } from './scheduler.ts';
import type { IdleTimerCoalescer } from './idle-timer-coalescer.ts';

export interface SimClockOptions {
  /** The wall clock's reading, in ms, when simulated time is 0. */
  readonly wallStartMs?: number;
  /** Wall-clock milliseconds per millisecond of virtual time. */
  readonly wallRate?: number;
  readonly slack?: IdleTimerCoalescer | undefined;
}

export class SimClock implements Clock {
  readonly scheduler: Scheduler;
  readonly #wallStartMs: number;
  readonly #slack: IdleTimerCoalescer | undefined;
  readonly #wallRate: number;
  #wallOffsetMs = 0;
  #blockedUntilMs = 0;
  #lagMs = 0;
  #cpuMs = 0;
  #waits = { runningMs: 0, pausedMs: 0, longestLagMs: 0 };
  /** The scheduler's time at the last turn that used CPU time. */
  #computingTurnMs: number | undefined;
  #isEndingTurn = false;
  #alive = true;

  constructor(scheduler: Scheduler, options: SimClockOptions = {}) {
    this.scheduler = scheduler;
    this.#wallStartMs = options.wallStartMs ?? 1_700_000_000_000;
    this.#wallRate = options.wallRate ?? 1;
    this.#slack = options.slack;
  }

  monotonicMs(): number {
    return Math.max(this.scheduler.nowMs(), this.#blockedUntilMs);
  }

  wallMs(): number {
    return Math.floor(this.#wallStartMs + this.monotonicMs() * this.#wallRate + this.#wallOffsetMs);
  }

  /** Only `compute` counts. A node that is otherwise blocked is waiting. */
  cpuMs(): number {
    return this.#cpuMs;
  }

  lagMs(): number {
    return this.#lagMs;
  }

  /** Every simulated node has a core to itself. */
  takeWaits(): ThreadWaits {
    const waits = this.#waits;
    this.#waits = { runningMs: 0, pausedMs: 0, longestLagMs: 0 };
    return { ...waits, processCpuMs: waits.runningMs, runQueueMs: 0, cpuPool: 0, cpuQuotaPercent: 0 };
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    assert(Number.isFinite(delayMs) && delayMs >= 0, 'clock.setTimer: a finite delay >= 0');
    if (!this.#alive) return { cancel(): void {} };
    const dueMs = this.monotonicMs() + delayMs;
    let pending: Timer;
    let isWanted = true;
    const fire = (): void => {
      if (!this.#alive || !isWanted) return;
      const nowMs = this.scheduler.nowMs();
      if (nowMs === dueMs && this.#slack?.defers(delayMs, fire) === true) return;
      if (nowMs < this.#blockedUntilMs && nowMs !== this.#computingTurnMs) {
        pending = this.scheduler.at(this.#blockedUntilMs, fire);
        return;
      }
      this.#lagMs = nowMs - dueMs;
      this.#waits.longestLagMs = Math.max(this.#waits.longestLagMs, this.monotonicMs() - dueMs);
      callback();
    };
    pending = this.scheduler.at(dueMs, fire);
    return {
      cancel(): void {
        isWanted = false;
        pending.cancel();
      },
    };
  }

  onTurnEnd(callback: () => void): void {
    if (!this.#alive) return;
    if (this.#isEndingTurn && this.#computingTurnMs === this.scheduler.nowMs()) {
      // The next turn begins when this one's CPU time has passed, and reads its input first.
      return void this.setTimer(0, () => this.onTurnEnd(callback));
    }
    this.scheduler.onTurnEnd(() => {
      this.#isEndingTurn = true;
      try {
        if (this.#alive) callback();
      } finally {
        this.#isEndingTurn = false;
      }
    });
  }

  /** Charges CPU time to the current turn. */
  compute(ms: number): void {
    this.#computingTurnMs = this.scheduler.nowMs();
    this.#cpuMs += ms;
    this.#waits.runningMs += ms;
    this.#delay(ms);
  }

  /** Blocks this node for `ms`, like a long synchronous step. */
  block(ms: number): void {
    this.#waits.pausedMs += ms;
    this.#delay(ms);
  }

  #delay(ms: number): void {
    if (ms > 0) this.#blockedUntilMs = this.monotonicMs() + ms;
  }

  /** Moves the wall clock by `ms`, forwards or backwards. */
  jumpWall(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  /** Simulates the death of the process: pending and future callbacks never run. */
  kill(): void {
    this.#alive = false;
  }
}
