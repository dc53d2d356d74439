/**
 * The share of the event loop that all walks of anti-entropy have together. One walk at a time works for a slice of
 * about a millisecond, and then all of them rest: the longer, the less urgent the walk, and the
 * busier the node.
 */
import type { Clock } from '@torc/base/ports/clock';

/** `urgent`: a replica does not count, or an operator waits. */
export type Urgency = 'urgent' | 'background';

export const SLICE_MS = 1;

/** For each ms of work: while commands or frames come, and while none do. */
const REST_MS: Readonly<Record<Urgency, { readonly busy: number; readonly idle: number }>> = {
  urgent: { busy: 3, idle: 0 },
  background: { busy: 19, idle: 4 },
};

/** A slice may have waited for the disk or a processor, which is no reason for a longer rest. */
const MOST_COUNTED_MS = 4;

export class Pace {
  readonly #clock: Clock;
  readonly #activity: () => number;
  /** Walks that wait for a slice, in order. */
  readonly #waiting: (() => void)[] = [];
  #lastActivity = 0;
  #restEndMs = 0;

  /** `activity` is a number that changes whenever the node does its foreground work. */
  constructor(clock: Clock, activity: () => number) {
    this.#clock = clock;
    this.#activity = activity;
  }

  /** Counts a slice that has ended. */
  worked(urgency: Urgency, tookMs: number): void {
    const activity = this.#activity();
    const factor = REST_MS[urgency][activity === this.#lastActivity ? 'idle' : 'busy'];
    this.#lastActivity = activity;
    this.#restEndMs = this.#clock.monotonicMs() + factor * Math.min(tookMs, MOST_COUNTED_MS);
  }

  /** Settles when it is this walk's turn. No two slices begin in one turn of the event loop. */
  slice(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === 1) this.#clock.onTurnEnd(this.#next);
    });
  }

  readonly #next = (): void => {
    const restMs = this.#restEndMs - this.#clock.monotonicMs();
    if (restMs >= 1) return void this.#clock.setTimer(restMs, this.#next);
    this.#waiting.shift()?.();
    if (this.#waiting.length > 0) this.#clock.onTurnEnd(this.#next);
  };
}
