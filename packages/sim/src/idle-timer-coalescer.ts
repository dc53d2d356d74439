/**
 * Makes idle time cheap to simulate. After a period without requests or faults, the nodes' timers are delayed and
 * coalesced, as on a machine that saves power. Otherwise nearly all events of a long run would be idle ticks.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { Scheduler } from './scheduler.ts';

/**
 * Timers with a shorter delay than this are never postponed while the cluster is idle, because such timers simulate
 * disk and network latency.
 */
const SHORTEST_MS = 10;
/**
 * How long timers are postponed while the cluster is idle. It is kept short because a node whose timers fire much later
 * concludes that its process has stalled, and stops trusting its failure detector.
 */
const SLACK_MS = 450;
const IDLE_AFTER_MS = 1000;
/**
 * After this much idle time, the cluster is assumed to have recovered from the last fault, and timers are postponed by
 * `SLEEP_MS` instead of `SLACK_MS`. Such a long delay causes no false failure detections, because all nodes are paused
 * together.
 */
const ASLEEP_AFTER_IDLE_MS = 6000;
const SLEEP_MS = 10_000;

export class IdleTimerCoalescer {
  readonly #scheduler: Scheduler;
  readonly #late: (() => void)[] = [];
  #idleFromMs = 0;
  #holds = 0;
  #alarm: Timer | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** The number of unsettled calls of `during`. */
  get holdCount(): number {
    return this.#holds;
  }

  /** Ends the idle period: delayed timers fire now, and new ones fire on time. */
  wake(): void {
    this.#idleFromMs = this.#scheduler.nowMs() + IDLE_AFTER_MS;
    this.#fire();
  }

  /** Prevents timers from being postponed until the promise `work` has settled. */
  during<T>(work: Promise<T>): Promise<T> {
    this.#holds += 1;
    this.wake();
    return work.finally(() => {
      this.#holds -= 1;
    });
  }

  /** Called when a timer is due. Returns true if the timer is delayed, in which case `fire` is called later. */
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
