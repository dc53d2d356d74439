/** The clock for the timeouts of calls. It is not a node's clock, whose timers stop when the node is closed. */
// Imported because the global `performance` is a getter, which makes each use slower.
import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';
import type { CallTimeoutClock } from './api/call.ts';

// Saved now, so that fake timers in an application's tests cannot stop a retry or end a call early.
const { clearTimeout, setTimeout } = timers;

const LARGEST_DELAY_MS = 2 ** 31 - 1;

export const NODE_JS_CLOCK: CallTimeoutClock = {
  monotonicMs: () => performance.now(),
  setTimer(delayMs, callback, kind) {
    const timer = setTimeout(callback, Math.min(Math.ceil(delayMs), LARGEST_DELAY_MS));
    if (kind === 'background') timer.unref();
    return { cancel: () => clearTimeout(timer) };
  },
};
