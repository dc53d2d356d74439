/**
 * The timers of an embedded node that has started do not keep the process alive, so a program can end without `close`.
 * Calls and waits keep it alive through their timeouts, and a port through its socket. Other work uses these functions.
 */
import { REAL_TIMERS } from '@torc/server/ports/real-timers';

const HOUR_MS = 3_600_000;

/** Keeps the process alive until the returned function is called. */
export function keepAlive(): () => void {
  const timer = REAL_TIMERS.setInterval(() => {}, HOUR_MS);
  return () => REAL_TIMERS.clearInterval(timer);
}

export function keepAliveUntil(work: Promise<void>): Promise<void> {
  return work.finally(keepAlive());
}
