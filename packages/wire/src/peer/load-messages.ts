/** The messages about the load of members. Only nodes with the feature `load` get them. They never hold a key. */
import type { Reply, Request, Sent } from './envelope.ts';

export interface AskLoad extends Request {
  readonly kind: 'ask-load';
}

/** Of the commands that the sender's own clients have sent lately. All numbers are u32 but those of bytes. */
export interface Load extends Reply {
  readonly kind: 'load';
  /** Of the topology that the sender knows: u53. */
  readonly epoch: number;
  readonly commandsPerSecond: number;
  /** The share of the time in which its event loop was busy. */
  readonly busyPermille: number;
  /** 0: too few commands came to tell. */
  readonly p99Us: number;
  /** Of its tables, and free on their disk: u53. */
  readonly dataBytes: number;
  readonly freeBytes: number;
  readonly leads: number;
  /** Replicas that it knows to lack a leader, or to be behind it. */
  readonly lagging: number;
  /** Leaders follow the clients, as far as it can tell, or it keeps them at their preferred replicas. */
  readonly refusesSteering: boolean;
  /** It has a policy, and so can run the autoscaler. */
  readonly canAutoscale: boolean;
  /** The hottest first: accesses a second that need the partition's leader. */
  readonly partitions: readonly { readonly partition: number; readonly heat: number }[];
}

/** These partitions are to be led by these nodes for a while, and all others by their preferred replicas. */
export interface Steer extends Sent {
  readonly kind: 'steer';
  readonly leaders: readonly { readonly partition: number; readonly node: number }[];
}

export type LoadMessage = AskLoad | Load | Steer;
