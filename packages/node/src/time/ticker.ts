/**
 * A timer that calls `tick` every few milliseconds while there is work to do, and otherwise goes to sleep.
 *
 * Waking an idle process costs far more than a tick does, so a sleeping ticker sets no timer at all. It then ticks only
 * when `poll` is called, which is done by periodic code that wakes the process anyway.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

const TICK_MS = 10;
/**
 * After a call of `hurry`, the timer ticks every `tickMs` for the next `forMs` milliseconds. Several steps of a
 * failover wait for the next tick, so faster ticks shorten it.
 */
const HURRIED = { tickMs: 2, forMs: 250 };
/**
 * The ticker keeps ticking for this long after the last call of `wake`, before it may go to sleep. This is longer than
 * a leader lease, so no lease can expire while the ticker is asleep.
 */
const AWAKE_MS = 150;

export interface TickHandler {
  /** Called on each tick. `sleptMs` is how long the ticker was asleep since the previous tick. */
  tick(nowMs: number, sleptMs: number): void;
  /** Whether ticks may pause until the next `wake`. */
  isIdle(nowMs: number): boolean;
}

export class Ticker {
  readonly #clock: Clock;
  readonly #handler: TickHandler;
  #state: 'stopped' | 'awake' | 'asleep' = 'stopped';
  #timer: Timer | undefined;
  /**
   * Whether `wake` has been called since the last tick. `wake` sets this flag instead of recording the current time,
   * because it is called in every event-loop turn and reading the clock would be too costly.
   */
  #wasWoken = false;
  #awakeUntilMs = 0;
  #hurriedUntilMs = 0;
  #tickedMs = 0;
  #sleptMs = 0;

  constructor(clock: Clock, handler: TickHandler) {
    this.#clock = clock;
    this.#handler = handler;
  }

  get isAsleep(): boolean {
    return this.#state === 'asleep';
  }

  start(): void {
    this.#state = 'awake';
    this.#tick();
  }

  stop(): void {
    this.#state = 'stopped';
    this.#timer?.cancel();
  }

  wake(): void {
    this.#wasWoken = true;
    if (this.#state === 'asleep') this.#schedule(this.#endSleep());
  }

  hurry(): void {
    this.#hurriedUntilMs = this.#clock.monotonicMs() + HURRIED.forMs;
    this.wake();
  }

  /** Ticks once if the ticker is asleep. */
  poll(): void {
    if (this.#state !== 'asleep') return;
    this.#endSleep();
    this.#tick();
  }

  /** Marks the ticker as awake, records how long it has slept, and returns the current monotonic time. */
  #endSleep(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#state = 'awake';
    this.#sleptMs = nowMs - this.#tickedMs;
    return nowMs;
  }

  #schedule(nowMs: number): void {
    this.#timer = this.#clock.setTimer(nowMs < this.#hurriedUntilMs ? HURRIED.tickMs : TICK_MS, this.#tick);
  }

  readonly #tick = (): void => {
    const nowMs = this.#clock.monotonicMs();
    this.#handler.tick(nowMs, this.#sleptMs);
    if (this.#state === 'stopped') return;
    this.#tickedMs = nowMs;
    this.#sleptMs = 0;
    if (this.#wasWoken) this.#awakeUntilMs = nowMs + AWAKE_MS;
    this.#wasWoken = false;
    if (nowMs >= this.#awakeUntilMs && this.#handler.isIdle(nowMs)) this.#state = 'asleep';
    else this.#schedule(nowMs);
  };
}
