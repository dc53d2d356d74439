/**
 * Checks that an overload ends when its cause ends: within a bound, the ring serves a light load without errors, and
 * once that load stops too, it has no work left.
 */

/** The time after an overload in which the ring may still work off its backlog. */
export const RECOVERY_MS = 10_000;

/** Requests at the edges of a phase count for its neighbours, so the served share is not exact. */
const MIN_SERVED_SHARE = 0.9;

/** The requests that have ended in one phase of a load. */
export interface LoadCounts {
  durationMs: number;
  succeeded: number;
  /** Requests that found all connections busy. */
  dropped: number;
  /** Attempts whose clients disconnected after their timeout, and tried again. */
  abandoned: number;
  /** Failed requests by error code. */
  errors: Record<string, number>;
  maxLatencyMs: number;
}

export interface RecoveryObservation {
  /** The light load that began `RECOVERY_MS` after the overload, if there was one. */
  readonly recovered?: LoadCounts & { readonly offeredPerSecond: number };
  /** The numbers of hints, locks, waiting commands and the like, after all load has ended. */
  readonly leftovers: Readonly<Record<string, number>>;
}

export function servedPerSecond({ succeeded, durationMs }: LoadCounts): number {
  return (1000 * succeeded) / durationMs;
}

export function requestErrors({ errors }: LoadCounts): string[] {
  return Object.entries(errors).map(([code, count]) => `${count} requests got ${code}`);
}

export function livenessViolations({ recovered, leftovers }: RecoveryObservation): string[] {
  const left = Object.entries(leftovers).flatMap(([what, count]) =>
    count === 0 ? [] : `the idle ring still has ${count} ${what}`,
  );
  if (recovered === undefined) return left;
  const [served, offered] = [servedPerSecond(recovered), recovered.offeredPerSecond];
  const failures = requestErrors(recovered);
  if (recovered.dropped > 0) failures.push(`${recovered.dropped} requests found all connections busy`);
  if (recovered.abandoned > 0) failures.push(`clients gave up on ${recovered.abandoned} attempts`);
  if (!(served > MIN_SERVED_SHARE * offered))
    failures.push(`${served.toFixed(1)} of ${offered.toFixed(1)} requests a second succeeded`);
  return [...failures.map((what) => `${RECOVERY_MS / 1000} s after the overload, ${what}`), ...left];
}
