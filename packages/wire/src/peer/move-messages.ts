/**
 * The status queries that are used when replicas move between nodes, and their replies. The node that coordinates the
 * moves sends the queries to the other ring members.
 */
import type { Reply, Request } from './envelope.ts';

/** How much disk space a member has for more replicas. Each level is encoded as its index plus one. */
export const DISK_SPACE_LEVELS = ['enough', 'little', 'none'] as const;

/** Requests a member's replication status for the listed partitions. */
export interface ReplicaStatusRequest extends Request {
  readonly kind: 'survey';
  /** The partitions (u32 each), numbered in the same way as in replication messages. */
  readonly partitions: readonly number[];
}

export interface PartitionReplicaStatus {
  readonly partition: number;
  /** The version number (u32) that the partition's replica set had when the current leader was elected. */
  readonly placement: number;
  /**
   * The numeric ids (u32 each) of the nodes whose replica of the partition is up to date. These are the sender, which
   * is the leader, and the followers that have caught up.
   */
  readonly caughtUp: readonly number[];
}

export interface ReplicaStatusReply extends Reply {
  readonly kind: 'surveyed';
  /** Whether the sender has disk space for more replicas. */
  readonly room: (typeof DISK_SPACE_LEVELS)[number];
  /**
   * Whether the sender still holds replica data written by an earlier Torc release, which used leaderless replication.
   * That data may include writes that no other replica has.
   */
  readonly hasOldCopies: boolean;
  /** The requested partitions that the sender currently leads and serves. */
  readonly served: readonly PartitionReplicaStatus[];
}

/** Asks a member for its disk usage, and whether it is ready to be removed from the ring. */
export interface DrainStatusRequest extends Request {
  readonly kind: 'take-stock';
  readonly partitions: readonly number[];
}

/**
 * Describes one complete replica that the sender holds. Both fields are u32. A partition's set of replica nodes has a
 * version number, and every Raft term belongs to one such version. `placement` is the version of the last term in which
 * this replica took part.
 */
export interface ReplicaPlacementVersion {
  readonly partition: number;
  readonly placement: number;
}

export interface DrainStatusReply extends Reply {
  readonly kind: 'stock';
  /** Total size of the sender's SSTables and memtables: u53. `freeBytes`, also a u53, is the free space on its disk. */
  readonly storedBytes: number;
  readonly freeBytes: number;
  /**
   * The id (u32) of the membership change that removes the sender from the ring, once the sender is drained and ready
   * to leave. Until then it is 0. A node is drained when it holds no replicas and no hinted-handoff writes, and accepts
   * no new ones.
   */
  readonly drainedFor: number;
  /** The requested partitions for which the sender holds a complete replica. */
  readonly reached: readonly ReplicaPlacementVersion[];
}
