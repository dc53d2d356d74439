/**
 * Preloaded into a node, so that its clocks and timers can be slowed once its ring has formed. The benchmark calls the
 * global `slowClocks` through the inspector. A timeout that is already pending then still fires at its real time.
 */
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';

type Callback = (...args: unknown[]) => void;

const MAX_DELAY_MS = 2 ** 31 - 1;

const { setTimeout: realSetTimeout, setInterval: realSetInterval } = timers;
let factor = 1;

/** `originMs` is the wall-clock time from which all nodes count, so that their clocks still agree. */
function slowClocks(newFactor: number, originMs: number): void {
  const realMonotonicMs = performance.now.bind(performance);
  const realWallMs = Date.now.bind(Date);
  const monotonicOriginMs = realMonotonicMs();
  factor = newFactor;
  performance.now = (): number => monotonicOriginMs + (realMonotonicMs() - monotonicOriginMs) / factor;
  Date.now = (): number => Math.floor(originMs + (realWallMs() - originMs) / factor);
}

const slowableTimers = {
  setTimeout: (callback: Callback, delayMs: number = 0, ...args: unknown[]): NodeJS.Timeout =>
    realSetTimeout(callback, Math.min(delayMs * factor, MAX_DELAY_MS), ...args),
  setInterval(callback: Callback, delayMs: number = 0, ...args: unknown[]): NodeJS.Timeout {
    let firings = 0;
    return realSetInterval(() => {
      firings += 1;
      if (firings % factor === 0) callback(...args);
    }, delayMs);
  },
};
Object.assign(timers, slowableTimers);
Object.assign(globalThis, slowableTimers, { slowClocks });
syncBuiltinESMExports();
