/**
 * Limits the work that runs do within one event-loop turn. A run is a command, transaction or script whose cost is not
 * known in advance. Its nested commands share its budget.
 *
 * 1. A run is long once it has used `RUN_MS` of CPU time, or `RUN_UNITS` of counted work. Time in which the process
 *    waits for a core does not count.
 * 2. Once earlier runs have used up a turn, further runs wait for a later turn, unless they are small.
 * 3. After a full turn, waiting runs pause for a turn, so that network input is read first.
 * 4. Commands that waited for a lock resume through the same queue, so only a few run in each turn.
 *
 * `EventLoopTurnTimeBudget` decides whether a connection may start its next command. This budget also covers forwarded
 * commands, and commands that resume after a wait.
 */
import type { Clock } from '@torc/base/ports/clock';
import { RateLimitedWakeQueue } from './rate-limited-wake-queue.ts';

/** Published in `docs/reference/limits.md`. Both are far below the time after which a silent leader is suspected. */
const RUN_MS = 20;
const TURN_MS = 20;

/** A unit is a nested command or a page lookup. */
const RUN_UNITS = 16_384;
const TURN_UNITS = 16_384;

/** Below both limits, a run is small. Its CPU time is not measured, which would take a system call. */
const SMALL_MS = 1;
const SMALL_UNITS = 128;

/** Used instead of `SMALL_MS` once the turn's budget is spent. A run's work is discarded when it is postponed. */
const SMALL_MS_IN_FULL_TURN = 0.25;

/** Kept small: if the first run uses up the turn, the others are abandoned and queued again. */
const WAKES_PER_TURN = 8;

/** The minimum fraction of the queue that is woken in a turn. A very long queue would otherwise take seconds. */
const MIN_WOKEN_SHARE = 1 / 32;

/** `long`: the run must continue over several turns. `postponed`: it must start again after `nextTurn`. */
export type CommandWorkBudgetVerdict = 'within' | 'long' | 'postponed';

export class CommandWorkBudget {
  readonly #clock: Clock;
  readonly #queue: RateLimitedWakeQueue;
  readonly #onTurnEnd = (): void => {
    const hasPaused = this.#isPausing;
    this.#isPausing = this.#isTurnFull && !hasPaused;
    if (this.#isPausing) return this.#clock.onTurnEnd(this.#onTurnEnd);
    this.#turnUnits = 0;
    this.#turnMs = 0;
    if (hasPaused) this.#queue.wakeNow();
  };
  /** Whether the budget stays used up for the turn after the one that has spent it. */
  #isPausing = false;
  #depth = 0;
  #runUnits = 0;
  #beganMs = 0;
  /** The CPU time at which the current run stopped being small. */
  #baseCpuMs: number | undefined;
  #turnUnits = 0;
  #turnMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#queue = new RateLimitedWakeQueue(
      (wake) => clock.onTurnEnd(wake),
      () => (this.#isTurnFull ? 0 : Math.max(WAKES_PER_TURN, Math.floor(this.#queue.length * MIN_WOKEN_SHARE))),
    );
  }

  get hasWaiters(): boolean {
    return this.#queue.length > 0;
  }

  /** Starts a run, or a nested part of the current one. Each call must be followed by a call of `end`. */
  begin(): void {
    this.#depth += 1;
    if (this.#depth > 1) return;
    this.#runUnits = 0;
    this.#beganMs = this.#clock.monotonicMs();
    this.#baseCpuMs = undefined;
  }

  /** Counts work of the current run. */
  spend(units: number): CommandWorkBudgetVerdict {
    const clock = this.#clock;
    this.#runUnits += units;
    const elapsedMs = clock.monotonicMs() - this.#beganMs;
    const isTurnFull = this.#isTurnFull;
    if (this.#runUnits < SMALL_UNITS && elapsedMs < (isTurnFull ? SMALL_MS_IN_FULL_TURN : SMALL_MS)) return 'within';
    if (isTurnFull) return 'postponed';
    this.#baseCpuMs ??= clock.cpuMs();
    const isLong = this.#runUnits > RUN_UNITS || (elapsedMs >= RUN_MS && clock.cpuMs() - this.#baseCpuMs >= RUN_MS);
    return isLong ? 'long' : 'within';
  }

  end(): void {
    this.#depth -= 1;
    if (this.#depth > 0 || this.#baseCpuMs === undefined) return;
    if (this.#turnUnits === 0) this.#clock.onTurnEnd(this.#onTurnEnd);
    this.#turnUnits += Math.max(this.#runUnits, 1);
    this.#turnMs += this.#clock.monotonicMs() - this.#beganMs;
  }

  nextTurn(): Promise<void> {
    return this.#queue.wait();
  }

  get #isTurnFull(): boolean {
    return this.#turnUnits >= TURN_UNITS || this.#turnMs >= TURN_MS;
  }
}
