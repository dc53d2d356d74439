/**
 * Limits the time spent running commands in one event-loop turn.
 *
 * Any amount of input can arrive in a turn. A server therefore checks the time budget before each command. Once the
 * budget is used up, the remaining commands wait for the next turn. A running command is never interrupted. All servers
 * of a node share one budget, because they share the event loop.
 *
 * An exhausted budget stays exhausted until the end of the turn, when disk syncs start and replies are sent. The next
 * budget starts with the first command after that.
 *
 * Long pipelines that were suspended continue at the end of a turn. They get a separate budget, so that newly arrived
 * commands do not have to wait for them.
 *
 * Forwarded and embedded commands start without that check. Their runs (`run-time-meter.ts`) can make a turn *full*.
 * Further runs then wait until the end of the next turn, so that network input is read first.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { BackgroundWorkPacer } from '../pacing/background-work-pacer.ts';

type Pacer = Pick<BackgroundWorkPacer, 'served'>;

/**
 * The time budget for running commands in one event-loop turn. A turn of 20 ms is considered a stall. The budget is
 * well below that, because disk syncs, disk reads and garbage collection also take time in each turn.
 */
export const EVENT_LOOP_TURN_BUDGET_MS = 4;

/** Published in `docs/reference/limits.md`. It is far below the time after which a silent leader is suspected. */
export const FULL_TURN_MS = 20;

/** The same limit as counted work, which the simulator can reproduce. A unit is a nested command or a page lookup. */
export const FULL_TURN_UNITS = 16_384;

/** Commands between clock checks. Reading the clock costs a noticeable fraction of a small command. */
const CHECK_EVERY = 8;

/** The time budget is checked after this many bytes of commands, even if fewer than `CHECK_EVERY` commands have run. */
const CHECK_BYTES = 4096;

export class TurnBudget {
  /** Called when `isFull` has become false. */
  onRenewed: () => void = () => {};
  readonly #clock: Clock;
  readonly #probe: TestInstrumentationProbe;
  readonly #pacer: Pacer | undefined;
  readonly #turnEnded = (): void => {
    if (this.#began && !this.#isBackground) this.#pacer?.served(this.#beganMs);
    this.#began = false;
    this.#over = false;
  };
  #isBackground = false;
  #began = false;
  #over = false;
  #beganMs = 0;
  #steps = 0;
  #bytes = 0;
  /** The fraction of a full turn that runs have used. */
  #runShare = 0;

  /** At the end of an event-loop turn, `pacer` is told the time at which the turn's first command began. */
  constructor(clock: Clock, probe: TestInstrumentationProbe, pacer?: Pacer) {
    this.#pacer = pacer;
    this.#clock = clock;
    this.#probe = probe;
  }

  /** Whether this event-loop turn's time budget for commands was used up at the last check. */
  get isOver(): boolean {
    return this.#over;
  }

  get isFull(): boolean {
    return this.#runShare >= 1;
  }

  /** Makes the next call of `mayGoOn` read the clock, after work whose duration does not follow from its size. */
  checkClockNext(): void {
    this.#steps = CHECK_EVERY;
  }

  /** Counts a run that was not small. The next call of `mayGoOn` then reads the clock. */
  chargeRun(elapsedMs: number, units: number): void {
    if (this.#runShare === 0) this.#clock.onTurnEnd(() => this.#renewRunShare());
    this.#runShare += Math.max(elapsedMs / FULL_TURN_MS, units / FULL_TURN_UNITS);
    this.checkClockNext();
  }

  /**
   * Returns whether the next command may run now. False means that this event-loop turn's time budget is used up, and
   * the command must wait for the next turn. `lastBytes` is the size of the previous command.
   */
  mayGoOn(lastBytes: number): boolean {
    if (this.#over) return false;
    if (!this.#began) {
      this.#begin();
      return true;
    }
    this.#steps += 1;
    this.#bytes += lastBytes;
    if (this.#steps >= CHECK_EVERY || this.#bytes >= CHECK_BYTES) this.#checkClock();
    if (this.#over || this.#probe.cruel('turn-is-over')) this.#end();
    return !this.#over;
  }

  /**
   * Starts a fresh time budget for commands without waiting for the next event-loop turn. It is used so that resumed
   * pipelines and newly arrived commands each get their own budget.
   */
  beginShare(): void {
    this.#began = false;
    this.#over = false;
  }

  /** Keeps this turn from counting as client load, because a command in it only requests background work. */
  markAsBackground(): void {
    this.#isBackground = true;
  }

  #renewRunShare(): void {
    if (!this.isFull) this.#runShare = 0;
    else {
      this.#clock.onTurnEnd(() => {
        this.#runShare = 0;
        this.onRenewed();
      });
    }
  }

  #checkClock(): void {
    this.#steps = 0;
    this.#bytes = 0;
    this.#over = this.#clock.monotonicMs() - this.#beganMs >= EVENT_LOOP_TURN_BUDGET_MS;
  }

  #end(): void {
    this.#over = true;
    this.#probe.reached('turn-had-its-time');
  }

  /** Starts the time budget of an event-loop turn. The first command of a turn always runs. */
  #begin(): void {
    this.#began = true;
    this.#isBackground = false;
    this.#beganMs = this.#clock.monotonicMs();
    this.#steps = 0;
    this.#bytes = 0;
    this.#clock.onTurnEnd(this.#turnEnded);
  }
}
