/**
 * The clock port. Pure packages must read the time and set timers only through this interface.
 *
 * Contract:
 * - `monotonicMs` never goes backwards and has sub-millisecond resolution. Its origin is arbitrary.
 * - `wallMs` is the machine's wall clock in ms since 1970. Callers must tolerate jumps in either direction.
 * - `cpuMs` is the CPU time that this thread has used. Its origin is arbitrary, and reading it costs a system call.
 * - `lagMs` is how late the event loop ran its most recent timers: 0 when idle, large after a long synchronous step.
 * - `setTimer` accepts any finite delay >= 0, even above 2^31 ms. It calls back once, and never early.
 * - `onTurnEnd` calls back once, after the events of the current event-loop turn have been handled and before the loop
 *   waits for more. A callback registered from within such a callback runs at the end of the next turn.
 * - A callback must not throw. If one does, the implementation lets the error propagate.
 */
import type { TaskTimer } from './task-timer.ts';

export interface Clock {
  /** Absent if the clock does not belong to a real event loop. */
  readonly tasks?: TaskTimer;
  monotonicMs(): number;
  wallMs(): number;
  cpuMs(): number;
  lagMs(): number;
  setTimer(delayMs: number, callback: () => void): Timer;
  onTurnEnd(callback: () => void): void;
  /**
   * Polls for events once more before this turn ends. The caller must limit its calls in one turn. Absent if the clock
   * does not belong to a real event loop.
   */
  prolongTurn?(): void;
  /** Returns the waits since the previous call. The first call starts the measurement, so a clock has one caller. */
  takeWaits?(): ThreadWaits;
}

/** How the event loop's thread spent a period, apart from waiting for events. */
export interface ThreadWaits {
  readonly runningMs: number;
  /** The time in which it was ready to run, but had no CPU. */
  readonly runQueueMs: number;
  /** The time in which it was stopped, throttled or blocked. */
  readonly pausedMs: number;
  /** The longest delay of a timer, whatever its cause. */
  readonly longestLagMs: number;
  /** The CPU time of all threads of the process. */
  readonly processCpuMs: number;
  /** A number that is equal for processes which compete for the same cores on equal terms. */
  readonly cpuPool: number;
  /** The process's CPU quota as a percentage of one core, or 0 if it has none. */
  readonly cpuQuotaPercent: number;
}

/** A pending timer. `cancel` does nothing if the timer has already fired or been cancelled. */
export interface Timer {
  cancel(): void;
}
