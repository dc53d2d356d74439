/** Divides the work of a search or an index into slices, between which other commands are served. */
import type { Clock } from '@torc/base/ports/clock';
import type { Steps } from '@torc/json/steps';
import type { CommandScheduler } from '../scheduling/command-scheduler.ts';
import { waitIn } from '../scheduling/waiting-command.ts';

/** A slice ends after this time, or after this many steps, which the simulator can reproduce. */
const SLICE_MS = 1;
const SLICE_STEPS = 1024;

export class SlicedWork {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #wait: () => Promise<void>;
  #endMs: number;
  #stepCount = 0;

  /** `wait` resolves when the next slice may begin, and rejects if the work must end. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, wait: () => Promise<void>) {
    this.#clock = clock;
    this.#wait = wait;
    this.#endMs = clock.monotonicMs() + SLICE_MS;
  }

  /** Counts a step, and returns whether the caller must `pause` before it. */
  isDue(): boolean {
    this.#stepCount += 1;
    return this.#stepCount > SLICE_STEPS || this.#clock.monotonicMs() >= this.#endMs;
  }

  async pause(): Promise<void> {
    await this.#wait();
    this.#endMs = this.#clock.monotonicMs() + SLICE_MS;
    this.#stepCount = 0;
  }

  /** Runs a generator to its end. */
  async steps<Result>(steps: Steps<Result>): Promise<Result> {
    for (;;) {
      if (this.isDue()) await this.pause();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }
}

/** The slices of all searches share the scheduler's queue, so only a few of them run in one event-loop turn. */
export function slicesOfSearch(
  clock: Pick<Clock, 'monotonicMs'>,
  scheduler: CommandScheduler,
  check: () => void,
): SlicedWork {
  return new SlicedWork(clock, async () => {
    await new Promise<void>((resolve) => {
      scheduler.newCommand().wait(waitIn(scheduler.nextTurn, undefined)).onResume = resolve;
    });
    check();
  });
}
