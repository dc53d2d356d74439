/**
 * Pure functions that decide how much background work a node does while it serves clients. The permitted amount is the
 * *allowance*, a number from 0 to 1.
 *
 * 1. The allowance is halved after each measurement window in which client latency was elevated or the event loop
 *    lagged. After any other window it grows by one step.
 * 2. Only one kind of background work benefits from the allowance: the active kind with the highest priority
 *    (`BACKGROUND_WORK_KINDS`). The other kinds get a fixed minimum share of time, so that none starves.
 * 3. Without client load, the only background work that is throttled is the daily comparison and repair of replicas.
 */

/** The kinds of background work, in descending order of priority. */
export const BACKGROUND_WORK_KINDS = [
  'hints',
  'catch-up',
  'compaction',
  'repair',
  'backup',
  'cleanup',
  'expiry',
  'daily-repair',
  'scrub',
] as const;

export type BackgroundWorkKind = (typeof BACKGROUND_WORK_KINDS)[number];

interface Bounds {
  readonly floor: number;
  readonly ceiling: number;
  readonly idle: number;
}

/**
 * The minimum and maximum share of each kind of background work, as a fraction of event-loop time. Compaction and
 * scrubbing run in a worker thread, so their shares are fractions of their I/O rate limits instead.
 */
export const BACKGROUND_WORK_SHARE_BOUNDS: Readonly<Record<BackgroundWorkKind, Bounds>> = {
  hints: { floor: 0.2, ceiling: 0.5, idle: 1 },
  'catch-up': { floor: 0.1, ceiling: 0.3, idle: 1 },
  compaction: { floor: 0.0625, ceiling: 1, idle: 1 },
  repair: { floor: 0.1, ceiling: 0.25, idle: 1 },
  backup: { floor: 0.2, ceiling: 0.8, idle: 1 },
  cleanup: { floor: 0.05, ceiling: 0.25, idle: 1 },
  expiry: { floor: 0.25, ceiling: 0.5, idle: 1 },
  'daily-repair': { floor: 0.02, ceiling: 0.05, idle: 0.2 },
  scrub: { floor: 0.5, ceiling: 1, idle: 1 },
};

/**
 * Client latency counts as elevated above `ratio` times the baseline plus `slackMs`. The slack absorbs jitter when the
 * baseline is very low.
 */
const SLOWER = { ratio: 1.2, slackMs: 0.5 };
export const MAX_EVENT_LOOP_LAG_MS = 20;
const ALLOWANCE_STEP = 0.125;

/**
 * The weight of each new measurement in the moving average that estimates normal client latency (the baseline p99).
 * `withoutWork` is the weight if no background work ran during the measurement, and `withWork` if some did. `withWork`
 * is small but not zero, so that the baseline follows changes in client load even during background work.
 */
const WEIGHT = { withoutWork: 1 / 8, withWork: 1 / 256 };

/** Measurements of client (foreground) load over a quarter of a second. */
export interface ClientLatencyWindow {
  readonly p99Ms: number;
  /** The longest event-loop delay during the measurement window. */
  readonly lagMs: number;
  readonly hadBackgroundWork: boolean;
}

export interface PacingState {
  /** How much background work is allowed, from 0 (only the minimum share of each kind) to 1. */
  readonly allowance: number;
  /** The baseline: the foreground p99 without background work. Undefined before the first window. */
  readonly usualMs: number | undefined;
}

export const INITIAL_PACING_STATE: PacingState = { allowance: 1, usualMs: undefined };

export function nextPacingState(
  { allowance, usualMs }: PacingState,
  { hadBackgroundWork, lagMs, p99Ms }: ClientLatencyWindow,
): PacingState {
  const beforeMs = usualMs ?? p99Ms;
  const isStrained = p99Ms > beforeMs * SLOWER.ratio + SLOWER.slackMs || lagMs > MAX_EVENT_LOOP_LAG_MS;
  // Cap this window's p99 latency before it enters the baseline average, so that a single stall does not distort the
  // baseline.
  const countedMs = Math.min(p99Ms, 2 * beforeMs + SLOWER.slackMs);
  // A much lower latency shows that the baseline is too high, whatever work was running. That is so after a cold start.
  const isInformative = !hadBackgroundWork || p99Ms < beforeMs / 2;
  return {
    allowance: isStrained ? allowance / 2 : Math.min(allowance + ALLOWANCE_STEP, 1),
    usualMs: beforeMs + (countedMs - beforeMs) * (isInformative ? WEIGHT.withoutWork : WEIGHT.withWork),
  };
}

/**
 * Returns the fraction of time or I/O that one kind of background work may use. `allowance` is the overall amount of
 * background work that is permitted, from 0 to 1, or `'idle'` if the node has no client load.
 */
export function backgroundWorkShareOf(
  kind: BackgroundWorkKind,
  allowance: number | 'idle',
  isActive: (kind: BackgroundWorkKind) => boolean,
): number {
  const { ceiling, floor, idle } = BACKGROUND_WORK_SHARE_BOUNDS[kind];
  if (allowance === 'idle') return idle;
  const first = BACKGROUND_WORK_KINDS.find((one) => one === kind || isActive(one));
  return first === kind ? floor + (ceiling - floor) * allowance : floor;
}
