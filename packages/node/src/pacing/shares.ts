/**
 * How much background work a node does beside its clients: the decision alone, without clock or state.
 *
 * 1. The allowance halves after each window in which clients were slower than usual or the event loop was late, and
 *    grows by a step after each other one.
 * 2. The allowance goes to the first kind in `WORK_KINDS` that is at work. The others keep their floors, so none starves.
 * 3. Without clients nothing is held back but the daily repair.
 */

/** By priority. */
export const WORK_KINDS = ['hints', 'catch-up', 'compaction', 'repair', 'expiry', 'daily-repair', 'scrub'] as const;

export type WorkKind = (typeof WORK_KINDS)[number];

interface Bounds {
  readonly floor: number;
  readonly ceiling: number;
  readonly idle: number;
}

/** Shares of the event loop's time. Compaction and scrub run in the worker: theirs are shares of their rates. */
export const SHARES: Readonly<Record<WorkKind, Bounds>> = {
  hints: { floor: 0.2, ceiling: 0.5, idle: 1 },
  'catch-up': { floor: 0.1, ceiling: 0.3, idle: 1 },
  compaction: { floor: 0.25, ceiling: 1, idle: 1 },
  repair: { floor: 0.1, ceiling: 0.25, idle: 1 },
  expiry: { floor: 0.25, ceiling: 0.5, idle: 1 },
  'daily-repair': { floor: 0.02, ceiling: 0.05, idle: 0.2 },
  scrub: { floor: 0.5, ceiling: 1, idle: 1 },
};

/** Clients are slower than usual above this ratio. The slack keeps the jitter of a fast node from counting. */
const SLOWER = { ratio: 1.2, slackMs: 0.5 };
export const LATE_LOOP_MS = 20;
const ALLOWANCE_STEP = 0.125;

/** How far one window moves the usual p99. Beside background work it still moves, because the load may have changed. */
const WEIGHT = { alone: 1 / 8, beside: 1 / 256 };

/** The foreground of a quarter of a second. */
export interface Window {
  readonly p99Ms: number;
  /** The longest delay of the event loop. */
  readonly lagMs: number;
  readonly hadBackgroundWork: boolean;
}

export interface Outlook {
  /** From 0, floors only, to 1. */
  readonly allowance: number;
  /** The foreground's p99 without background work; undefined before the first window. */
  readonly usualMs: number | undefined;
}

export const FIRST_OUTLOOK: Outlook = { allowance: 1, usualMs: undefined };

export function outlookAfter({ allowance, usualMs }: Outlook, { hadBackgroundWork, lagMs, p99Ms }: Window): Outlook {
  const beforeMs = usualMs ?? p99Ms;
  const isStrained = p99Ms > beforeMs * SLOWER.ratio + SLOWER.slackMs || lagMs > LATE_LOOP_MS;
  // One stall must not pass for the usual.
  const countedMs = Math.min(p99Ms, 2 * beforeMs + SLOWER.slackMs);
  return {
    allowance: isStrained ? allowance / 2 : Math.min(allowance + ALLOWANCE_STEP, 1),
    usualMs: beforeMs + (countedMs - beforeMs) * (hadBackgroundWork ? WEIGHT.beside : WEIGHT.alone),
  };
}

/** `idle`: the node has no foreground. */
export function shareOf(kind: WorkKind, allowance: number | 'idle', isAtWork: (kind: WorkKind) => boolean): number {
  const { ceiling, floor, idle } = SHARES[kind];
  if (allowance === 'idle') return idle;
  const first = WORK_KINDS.find((one) => one === kind || isAtWork(one));
  return first === kind ? floor + (ceiling - floor) * allowance : floor;
}
