/**
 * Estimates the offset of a remote clock from one request and its response. The remote clock was read at some point
 * during the round trip, so the error is at most half the round-trip time. Allowing for that error keeps a slow node
 * from being mistaken for one with a wrong clock.
 */

/** Times in ms since 1970. `askedMs` and `answeredMs` are by the local clock, `remoteMs` by the remote clock. */
export interface ClockSampleRoundTripTimes {
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly remoteMs: number;
}

export interface ClockOffset {
  /** How far the remote clock is ahead of the local one. Negative if it is behind. */
  readonly aheadMs: number;
  /** Maximum error of `aheadMs`. */
  readonly withinMs: number;
}

/** Clock skew at which a warning is given. Clocks synchronized by NTP differ by milliseconds. */
export const CLOCK_SKEW_WARNING_MS = 1000;

export function estimateClockOffset({ askedMs, answeredMs, remoteMs }: ClockSampleRoundTripTimes): ClockOffset {
  return { aheadMs: remoteMs - (askedMs + answeredMs) / 2, withinMs: Math.abs(answeredMs - askedMs) / 2 };
}

/**
 * Returns how many whole ms the first clock is certainly ahead of the second: their difference, less the measurement
 * errors of both readings. The result is negative if the first clock is behind, and 0 if the errors could explain the
 * difference.
 */
export function clockSkewLowerBoundMs(first: ClockOffset, second: ClockOffset = { aheadMs: 0, withinMs: 0 }): number {
  const aheadMs = first.aheadMs - second.aheadMs;
  const certainMs = Math.floor(Math.abs(aheadMs) - first.withinMs - second.withinMs);
  return certainMs <= 0 ? 0 : Math.sign(aheadMs) * certainMs;
}
