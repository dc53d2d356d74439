/**
 * The time limits of an attempt to switch a database's layout. A short limit keeps the pause short if the attempt
 * fails, but a distant or overloaded ring could never meet it. The limit therefore follows the measured times. Safety
 * depends on none of them.
 */

/** The range of an attempt's timeout. */
export const ATTEMPT_TIMEOUT_MS = { min: 500, max: 8000 } as const;

/** The steps take up to eight round trips, most of them to finish commands and to deliver their hints. */
const ROUND_TRIPS = 12;

/** The longest time that voters allow for the edit which ends an attempt. */
const LAST_EDIT_MS = 2000;

const BACKOFF_MS = { first: 1000, max: 16_000 };

/** Once even the longest timeout is too short, clients get this multiple of each pause before the next one. */
const BACKOFF_PER_PAUSE = 10;

/** `roundTripMs` is the time in which all members have just answered. `neededMs` comes from `timeoutAfterFailureMs`. */
export function attemptTimeoutMs(roundTripMs: number, neededMs = 0): number {
  const { min, max } = ATTEMPT_TIMEOUT_MS;
  return Math.min(Math.max(min, Math.ceil(ROUND_TRIPS * roundTripMs), neededMs), max);
}

/** An attempt that failed early did not lack time, so the next one gets no more. */
export function timeoutAfterFailureMs(timeoutMs: number, elapsedMs: number): number {
  return elapsedMs > timeoutMs / 2 ? 2 * timeoutMs : timeoutMs;
}

/** A member stops waiting this long before the timeout, so that its reason reaches the driver in time. */
export function replyMarginMs(timeoutMs: number): number {
  return (1.5 * timeoutMs) / ROUND_TRIPS;
}

/** The age at which any voter ends an attempt, because it seems to have lost its driver. */
export function abandonedAfterMs(timeoutMs: number): number {
  return timeoutMs + Math.min(timeoutMs, LAST_EDIT_MS);
}

/** The delay before the next attempt. It doubles with each failure, because every attempt pauses clients. */
export function attemptBackoffMs(failureCount: number, timeoutMs: number, elapsedMs: number): number {
  const backoffMs = Math.min(BACKOFF_MS.first * 2 ** (failureCount - 1), BACKOFF_MS.max);
  if (timeoutMs < ATTEMPT_TIMEOUT_MS.max) return backoffMs;
  return Math.max(backoffMs, BACKOFF_PER_PAUSE * Math.min(elapsedMs, timeoutMs));
}
