/** The messages with which ring members report their load. They never contain keys. */
import type { Reply, Request, MessageHeader } from './envelope.ts';

export interface LoadMetricsRequest extends Request {
  readonly kind: 'ask-load';
}

/**
 * A reply that reports a ring member's recent load. Its command statistics cover the commands of the clients connected
 * to that member. Numbers are u32 unless noted.
 */
export interface LoadMetricsReply extends Reply {
  readonly kind: 'load';
  /** The epoch of the sender's topology: u53. */
  readonly epoch: number;
  readonly commandsPerSecond: number;
  /** Event loop utilization, in thousandths. */
  readonly busyPermille: number;
  /** The 99th percentile of command latency in microseconds, or 0 if there were too few commands for an estimate. */
  readonly p99Us: number;
  /**
   * Total size of the sender's SSTables: u53. `freeBytes`, also a u53, is the free space on the disk that holds them.
   */
  readonly dataBytes: number;
  readonly freeBytes: number;
  readonly leads: number;
  /** The number of replicas that, as far as the sender knows, either lag behind their leader or have no leader. */
  readonly lagging: number;
  /**
   * Whether the sender ignores `steer` messages, which reassign partition leaders. It ignores them in two cases:
   * - The sender is configured to keep each partition's leader on the partition's preferred replica.
   * - Leaders are currently being placed by another policy, which moves them to the node that their clients connect to.
   */
  readonly refusesSteering: boolean;
  /** Whether the sender has an autoscaling policy, and so can run the autoscaler. */
  readonly canAutoscale: boolean;
  /**
   * The load on the sender's partitions, busiest first. `heat` is a partition's accesses per second, counting only the
   * accesses that its leader must handle.
   */
  readonly partitions: readonly { readonly partition: number; readonly heat: number }[];
}

/**
 * Temporarily assigns a leader to each listed partition. Every partition that is not listed returns to its preferred
 * leader.
 */
export interface AssignLeadersMessage extends MessageHeader {
  readonly kind: 'steer';
  readonly leaders: readonly { readonly partition: number; readonly node: number }[];
}

export type LoadBalancingMessage = LoadMetricsRequest | LoadMetricsReply | AssignLeadersMessage;
