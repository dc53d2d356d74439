/**
 * Measures the current run, and charges it to the `TurnBudget`. A run is a command, transaction or script whose cost is
 * not known in advance, together with its nested commands.
 *
 * 1. A run is long once it has used a whole turn by itself, in CPU time or in counted work. Time in which the process
 *    waits for a core does not count.
 * 2. In a turn that earlier runs have filled, only a small run may finish.
 */
import type { Clock } from '@torc/base/ports/clock';
import { FULL_TURN_MS, FULL_TURN_UNITS, type TurnBudget } from './turn-budget.ts';

/** Below both limits, a run is small. Its CPU time is not measured, which would take a system call. */
const SMALL_MS = 1;
const SMALL_UNITS = 128;

/** Used instead of `SMALL_MS` in a full turn, because the work of an abandoned run is wasted. */
const SMALL_MS_IN_FULL_TURN = 0.25;

export class RunTimeMeter {
  readonly #clock: Clock;
  readonly #budget: TurnBudget;
  #depth = 0;
  #units = 0;
  #beganMs = 0;
  /** The CPU time at which the current run stopped being small. */
  #baseCpuMs: number | undefined;

  constructor(clock: Clock, budget: TurnBudget) {
    this.#clock = clock;
    this.#budget = budget;
  }

  /** Starts a run, or a nested part of the current one. Each call must be followed by a call of `end`. */
  begin(): void {
    this.#depth += 1;
    if (this.#depth > 1) return;
    this.#units = 0;
    this.#beganMs = this.#clock.monotonicMs();
    this.#baseCpuMs = undefined;
  }

  /** Counts work of the current run. If the run must be abandoned, returns the kind of its `Restart`. */
  spend(units: number): 'turn' | 'long-run' | undefined {
    const clock = this.#clock;
    this.#units += units;
    const elapsedMs = clock.monotonicMs() - this.#beganMs;
    const { isFull } = this.#budget;
    if (this.#units < SMALL_UNITS && elapsedMs < (isFull ? SMALL_MS_IN_FULL_TURN : SMALL_MS)) return undefined;
    if (isFull) return 'turn';
    this.#baseCpuMs ??= clock.cpuMs();
    const isSlow = elapsedMs >= FULL_TURN_MS && clock.cpuMs() - this.#baseCpuMs >= FULL_TURN_MS;
    return isSlow || this.#units > FULL_TURN_UNITS ? 'long-run' : undefined;
  }

  end(): void {
    this.#depth -= 1;
    if (this.#depth > 0 || this.#baseCpuMs === undefined) return;
    this.#budget.chargeRun(this.#clock.monotonicMs() - this.#beganMs, this.#units);
  }
}
