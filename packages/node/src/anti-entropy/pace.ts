/**
 * The share of the event loop that all walks of anti-entropy have together. A walk works for a slice of about a
 * millisecond, and then all of them rest: the longer, the less urgent the walk, and the busier the node.
 */
import type { Clock } from '@torc/base/ports/clock';
import { sleep } from '../time/sleep.ts';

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
  #lastActivity = 0;
  #restEndMs = 0;

  /** `activity` is a number that changes whenever the node does its foreground work. */
  constructor(clock: Clock, activity: () => number) {
    this.#clock = clock;
    this.#activity = activity;
  }

  /** Settles when a walk that has worked so long may go on. */
  rest(urgency: Urgency, workedMs: number): Promise<void> {
    const [nowMs, activity] = [this.#clock.monotonicMs(), this.#activity()];
    const factor = REST_MS[urgency][activity === this.#lastActivity ? 'idle' : 'busy'];
    this.#lastActivity = activity;
    this.#restEndMs = Math.max(this.#restEndMs, nowMs) + factor * Math.min(workedMs, MOST_COUNTED_MS);
    if (this.#restEndMs - nowMs >= 1) return sleep(this.#clock, this.#restEndMs - nowMs);
    return new Promise((resolve) => this.#clock.onTurnEnd(resolve));
  }
}
