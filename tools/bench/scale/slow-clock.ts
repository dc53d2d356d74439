/**
 * Preloaded into a node, to slow its clocks and timers. A node that gets a sixth of a core, with clocks that are six
 * times slower, serves as many requests between two heartbeats as a node with a core of its own.
 *
 * The query of this module's URL gives the `factor`, and the `originMs` at which the slowed wall clock equals the real
 * one. The origin must be the same on all nodes. Socket timeouts and `node:timers/promises` keep their speed; neither
 * is on the request path.
 */
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';

type SetTimer = (callback: (...args: unknown[]) => void, delayMs?: number, ...args: unknown[]) => NodeJS.Timeout;

const MAX_DELAY_MS = 2 ** 31 - 1;

const query = new URL(import.meta.url).searchParams;
const factor = Number(query.get('factor'));
const originMs = Number(query.get('originMs'));

const realMonotonicMs = performance.now.bind(performance);
const realWallMs = Date.now.bind(Date);
performance.now = (): number => realMonotonicMs() / factor;
Date.now = (): number => Math.floor(originMs + (realWallMs() - originMs) / factor);

const slowTimers = { setTimeout: slowed(timers.setTimeout), setInterval: slowed(timers.setInterval) };
Object.assign(timers, slowTimers);
Object.assign(globalThis, slowTimers);
syncBuiltinESMExports();

function slowed(setTimer: SetTimer): SetTimer {
  return (callback, delayMs = 0, ...args) => setTimer(callback, Math.min(delayMs * factor, MAX_DELAY_MS), ...args);
}
