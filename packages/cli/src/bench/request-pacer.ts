/**
 * Schedules benchmark requests. In a closed loop, a request starts when an earlier one completes. In an open loop,
 * requests are scheduled at a fixed rate and latency is measured from the scheduled time, so a stall counts against
 * every request that was due during it (this avoids coordinated omission).
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** Timers can fire this late, so the last part of a wait polls the event loop instead. */
const TIMER_MS = 1.5;

export interface PacerOptions {
  /** Requests per second, or `undefined` for a closed loop. */
  readonly rate: number | undefined;
  readonly requests: number;
  readonly timeMs: number;
}

export class RequestPacer {
  readonly #options: PacerOptions;
  readonly #stop: AbortSignal;
  readonly startMs: number = performance.now();
  #begun = 0;

  constructor(options: PacerOptions, stop: AbortSignal) {
    this.#options = options;
    this.#stop = stop;
  }

  /**
   * Waits until the next request is due. Returns the time from which its latency is measured, or `undefined` when the
   * run is over.
   */
  async next(): Promise<number | undefined> {
    const { rate, requests, timeMs } = this.#options;
    const endMs = this.startMs + timeMs;
    if (this.#isOver(endMs) || this.#begun >= requests) return undefined;
    this.#begun += 1;
    if (rate === undefined) return performance.now();
    const dueMs = this.startMs + ((this.#begun - 1) * 1000) / rate;
    if (dueMs >= endMs) return this.#cancelRequest();
    for (let leftMs = dueMs - performance.now(); leftMs > 0; leftMs = dueMs - performance.now()) {
      if (this.#stop.aborted) return this.#cancelRequest();
      await (leftMs > TIMER_MS ? sleep(Math.min(leftMs - TIMER_MS, 100)) : nextTurn());
    }
    return dueMs;
  }

  /**
   * The number of requests whose scheduled start time has passed, but that were never sent because the server could not
   * keep up.
   */
  get neverBegun(): number {
    const { rate, requests, timeMs } = this.#options;
    if (rate === undefined) return 0;
    const passedMs = Math.min(performance.now() - this.startMs, timeMs);
    return Math.max(0, Math.min(requests, Math.ceil((passedMs * rate) / 1000)) - this.#begun);
  }

  #isOver(endMs: number): boolean {
    return this.#stop.aborted || performance.now() >= endMs;
  }

  #cancelRequest(): undefined {
    this.#begun -= 1;
    return undefined;
  }
}
