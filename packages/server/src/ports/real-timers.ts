/**
 * The timer functions of Node.js, as they were when this module was loaded. An application's tests may replace the
 * global ones with fake timers, and an embedded node that used those would never commit a write or elect a leader.
 */
import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from 'node:timers';

type Timers = Pick<typeof globalThis, 'clearInterval' | 'clearTimeout' | 'setImmediate' | 'setInterval' | 'setTimeout'>;

export const REAL_TIMERS: Timers = { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout };

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => void REAL_TIMERS.setImmediate(resolve));
}
