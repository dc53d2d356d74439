/**
 * Makes idle time cheap. When no request and no fault has happened for a while, the nodes' timers fire late and
 * together, as on a machine that saves power. Otherwise nearly all events of a long run would be idle ticks.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { Scheduler } from './scheduler.ts';

/** Shorter timers stand for disks and networks, and are never late. */
const SHORTEST_MS = 10;
/** Below the pause after which a node doubts its own failure detector. */
const SLACK_MS = 450;
const IDLE_AFTER_MS = 1000;
/** By then the ring has got over the last fault, and all nodes sleep for longer. None takes that for silence. */
const ASLEEP_AFTER_IDLE_MS = 6000;
const SLEEP_MS = 10_000;

export class TimerSlack {
  readonly #scheduler: Scheduler;
  readonly #late: (() => void)[] = [];
  #idleFromMs = 0;
  #holds = 0;
  #alarm: Timer | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Something happens: timers are punctual again, and late ones fire now. */
  wake(): void {
    this.#idleFromMs = this.#scheduler.nowMs() + IDLE_AFTER_MS;
    this.#fire();
  }

  /** Timers are punctual until `work` has settled. */
  during<T>(work: Promise<T>): Promise<T> {
    this.#holds += 1;
    this.wake();
    return work.finally(() => {
      this.#holds -= 1;
    });
  }

  /** Asked when a timer is due. True: `fire` is called later. */
  defers(delayMs: number, fire: () => void): boolean {
    const nowMs = this.#scheduler.nowMs();
    if (delayMs < SHORTEST_MS || this.#holds > 0 || nowMs < this.#idleFromMs) return false;
    const slackMs = nowMs - this.#idleFromMs < ASLEEP_AFTER_IDLE_MS ? SLACK_MS : SLEEP_MS;
    if (this.#late.push(fire) === 1) this.#alarm = this.#scheduler.at(nowMs + slackMs, () => this.#fire());
    return true;
  }

  #fire(): void {
    this.#alarm?.cancel();
    for (const fire of this.#late.splice(0)) this.#scheduler.at(0, fire);
  }
}
