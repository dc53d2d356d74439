/** When a ring is to grow and to shrink: `docs/operating/autoscaling.md`. */

/**
 * - `disk`: of the fullest member, its data as a share of data and free space together.
 * - `eventLoop`: the share of the time in which a member is busy, in the mean.
 * - `p99Ms`: of the slowest member.
 * - `commands`: a second and member, in the mean.
 */
export const SIGNALS = ['disk', 'eventLoop', 'p99Ms', 'commands'] as const;
export type Signal = (typeof SIGNALS)[number];

export interface Direction {
  /** A signal that has none is not looked at. */
  readonly thresholds: Readonly<Partial<Record<Signal, number>>>;
  /** So long the thresholds have to be passed without a break. */
  readonly forMs: number;
  /** The least time since the last change of members ended. */
  readonly pauseMs: number;
}

export interface Policy {
  readonly minNodes: number;
  readonly maxNodes: number;
  /** Between two decisions. */
  readonly everyMs: number;
  /** A node is added when any signal is above its threshold. */
  readonly grow: Direction;
  /** One is removed when all are below theirs. */
  readonly shrink: Direction;
  /** While one partition has this share of all heat, load adds no node: a partition has one leader in any ring. */
  readonly hotPartition: number;
}

const MINUTE_MS = 60_000;

export const DEFAULT_POLICY: Policy = {
  minNodes: 3,
  maxNodes: 9,
  everyMs: 10_000,
  grow: { thresholds: { disk: 0.7, eventLoop: 0.6 }, forMs: 10 * MINUTE_MS, pauseMs: 30 * MINUTE_MS },
  shrink: { thresholds: { disk: 0.3, eventLoop: 0.3 }, forMs: 60 * MINUTE_MS, pauseMs: 120 * MINUTE_MS },
  hotPartition: 0.5,
};
