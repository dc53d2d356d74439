/**
 * Measures the utilization of this thread's event loop. The measurement covers a recent window whose length varies
 * between five and ten seconds.
 */
import { performance } from 'node:perf_hooks';
import type { Clock, Timer } from '@torc/base/ports/clock';

const WINDOW_MS = 5000;

export class EventLoopUtilization {
  #older = performance.eventLoopUtilization();
  #newer = this.#older;
  #timer: Timer;

  constructor(clock: Clock) {
    const roll = (): void => {
      this.#older = this.#newer;
      this.#newer = performance.eventLoopUtilization();
      this.#timer = clock.setTimer(WINDOW_MS, roll);
    };
    this.#timer = clock.setTimer(WINDOW_MS, roll);
  }

  get share(): number {
    return performance.eventLoopUtilization(this.#older).utilization || 0;
  }

  close(): void {
    this.#timer.cancel();
  }
}
