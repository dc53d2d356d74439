/** The autoscaling policy, which says when a ring grows and shrinks: `docs/operating/autoscaling.md`. */

/**
 * The load signals that a policy can use.
 *
 * - `disk`: data / (data + free space) on the fullest member.
 * - `eventLoop`: event-loop utilization, averaged over the members.
 * - `p99Ms`: p99 latency of the slowest member.
 * - `commands`: commands per second, averaged over the members.
 */
export const LOAD_SIGNALS = ['disk', 'eventLoop', 'p99Ms', 'commands'] as const;
export type LoadSignal = (typeof LOAD_SIGNALS)[number];

export interface ScalingRule {
  /** The threshold for each load signal. A signal without one does not affect scaling in this direction. */
  readonly thresholds: Readonly<Partial<Record<LoadSignal, number>>>;
  /**
   * How long the load must stay beyond the thresholds, without interruption, before the ring is scaled in this
   * direction.
   */
  readonly forMs: number;
  /** Minimum time since the last membership change ended. */
  readonly pauseMs: number;
}

export interface Policy {
  readonly minNodes: number;
  readonly maxNodes: number;
  /** Interval between decisions. */
  readonly everyMs: number;
  /** A node is added when any signal is above its threshold. */
  readonly grow: ScalingRule;
  /** A node is removed when all signals are below their thresholds. */
  readonly shrink: ScalingRule;
  /**
   * If one partition has at least this share of all accesses, no node is added except for disk space. A partition has a
   * single leader, so more nodes would not help.
   */
  readonly hotPartition: number;
  /** The databases that the autoscaler may shard when they limit the ring. */
  readonly mayShard: readonly number[];
}

const MINUTE_MS = 60_000;

export const DEFAULT_POLICY: Policy = {
  minNodes: 3,
  maxNodes: 9,
  everyMs: 10_000,
  grow: { thresholds: { disk: 0.7, eventLoop: 0.6 }, forMs: 10 * MINUTE_MS, pauseMs: 30 * MINUTE_MS },
  shrink: { thresholds: { disk: 0.3, eventLoop: 0.3 }, forMs: 60 * MINUTE_MS, pauseMs: 120 * MINUTE_MS },
  hotPartition: 0.5,
  mayShard: [],
};
