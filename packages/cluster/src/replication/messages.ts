/**
 * The messages of the replication protocol. Election messages and hints may be lost, delayed or duplicated. Appends
 * arrive in order, and a lost append ends its stream; acknowledgements arrive in order too. One message covers many
 * partitions, so electing leaders for all partitions takes one message per peer and round.
 */
import type { EncodedRecordChanges, EncodedKeys } from './changes.ts';
import type { PackedLogEntries } from './codec/entries.ts';
import type { ReplicaDataStatus, ReplicationStreamId } from './persisted-state.ts';
import type { LogPosition } from './position.ts';
import type { Term } from './term.ts';

/** Raft's RequestVote. */
export interface VoteRequest {
  readonly partition: number;
  readonly term: Term;
  readonly position: LogPosition;
  /** A pre-vote only asks whether the receiver would vote; neither side promises anything. */
  readonly isPreVote: boolean;
  /**
   * Set after a leadership transfer, to the term of the leader that stepped down. Voters may ignore the leases that
   * they granted in that term.
   */
  readonly released: Term | undefined;
}

/** The state of a replica, as reported to its new leader. It stays valid until that leader changes the replica (I3). */
export interface ReplicaStateForNewLeader {
  readonly state: ReplicaDataStatus;
  readonly commit: LogPosition;
  /**
   * The keys that the replica changed after the log position `commit`. Those changes may be uncommitted, so the new
   * leader may have to undo them.
   */
  readonly tail: EncodedKeys;
  /**
   * The digest of the replica's records at startup, or 0 if unknown. It is used only for replicas in state `old`:
   * restored from a backup, or written by an earlier release.
   */
  readonly base: number;
}

export interface Vote {
  readonly partition: number;
  readonly term: Term;
  readonly isPreVote: boolean;
  /** The state of the voter's replica, reported to the candidate. Undefined in a pre-vote. */
  readonly inventory: ReplicaStateForNewLeader | undefined;
}

/**
 * The reason why a vote was refused:
 *
 * - `term`: the voter has promised this term or a higher one.
 * - `ahead`: the voter's copy is more up to date than the candidate's, so the voter campaigns instead.
 * - `lease`: a leader may still rely on the lease that the voter granted.
 * - `placement`: the two nodes have different replica configurations.
 * - `cannot`: the voter does not count towards majorities, or has lost its copy.
 */
export type RefusalReason = 'term' | 'ahead' | 'lease' | 'placement' | 'cannot';

export interface VoteRefusal {
  readonly partition: number;
  /** The term that was requested. */
  readonly term: Term;
  readonly reason: RefusalReason;
  readonly promised: Term;
  /** The version of the partition's replica configuration that the voter has. */
  readonly placement: number;
  /** The remaining time of the voter's lease, if the refusal reason is `lease`. */
  readonly waitMs: number;
}

/** Identifies a forwarded request across retries. */
export interface RequestId {
  readonly node: number;
  readonly boot: number;
  readonly count: number;
}

/** A request's reply, as the leader encoded it. Empty if it is too large to keep, or can be reconstructed. */
export type SavedReply = Uint8Array;

export interface LoggedRequest {
  readonly id: RequestId;
  readonly reply: SavedReply;
  /** A timestamp of the leader's logical clock that is no earlier than the time at which the request ran. */
  readonly stamp: number;
}

/** A message that makes a follower's replica equal to the leader's, as of the append that carries the message. */
export interface CatchUpMessage {
  readonly partition: number;
  readonly term: Term;
  /**
   * The last log position that the follower knows to be committed. `changes` has the leader's records for all keys that
   * the leader or the follower changed after that position.
   */
  readonly since: LogPosition;
  readonly changes: EncodedRecordChanges;
  /**
   * The forwarded requests that ran after the log position `since`. The follower stores them so that it can recognize
   * retries. The next field, `requestsSince`, is the timestamp after which the leader's own record of executed requests
   * is complete.
   */
  readonly requests: readonly LoggedRequest[];
  readonly requestsSince: number;
}

/** One chunk of a full copy, Raft's InstallSnapshot. A `CatchUpMessage` follows the last piece. */
export interface FullCopyChunk {
  readonly partition: number;
  readonly term: Term;
  /**
   * The records in this chunk of the full copy. The first chunk is always empty. Between the first and the second
   * chunk, the leader separately sends the records that it has not committed yet.
   */
  readonly changes: EncodedRecordChanges;
  readonly isFirst: boolean;
  /**
   * Whether the follower may overwrite its data as the chunks arrive. If false, it buffers them until the full copy is
   * complete. Overwriting is safe in two cases:
   * - Every entry that this follower acknowledged is also on a majority of the replicas, not counting this follower.
   * - Both replicas are in state `old` (restored, or written by an earlier release), and the leader has merged the
   *   follower's records.
   */
  readonly inPlace: boolean;
}

export interface PartitionTerm {
  readonly partition: number;
  readonly term: Term;
}

/** Asks a follower to accept the leader's term, and to report its replica's state or a page of its records. */
export interface ProbeRequest extends PartitionTerm {
  /** The first key of the requested page; empty for the first page. Undefined requests the replica's state instead. */
  readonly from: Uint8Array | undefined;
}

/**
 * A page of records that a follower sends for the leader to merge into its own replica. Used when the follower's data
 * was restored from a backup or written by an earlier release.
 */
export interface FollowerRecordsToMerge extends PartitionTerm {
  readonly changes: EncodedRecordChanges;
  /** The first key of the next page; undefined on the last page. */
  readonly next: Uint8Array | undefined;
}

export interface ReplyWithRequestId {
  readonly id: RequestId;
  /** The request's reply. It is replicated so that the next leader can answer a retry of the request. */
  readonly reply: SavedReply;
}

/** The id and reply of a forwarded request. They are replicated in the same append message as the request's writes. */
export interface ReplicatedRequest extends ReplyWithRequestId {
  readonly partition: number;
}

/** Raft's AppendEntries, for all partitions that the sender leads and the receiver replicates. */
export interface Append {
  readonly type: 'append';
  readonly stream: ReplicationStreamId;
  readonly number: number;
  /** Raft's `leaderCommit`, valid for every partition that the sender leads. */
  readonly committed: number;
  /**
   * The time of sending, on the leader's monotonic clock. The acknowledgement echoes this time, and the leader's lease
   * is measured from it.
   */
  readonly sentMs: number;
  /** A hybrid logical clock timestamp, greater than every one that the sender has issued. */
  readonly stamp: number;
  /** The timestamp below which tombstones may be purged, if it has increased since the last append; otherwise 0. */
  readonly horizon: number;
  /** Partitions in which the sender has stepped down. Processed before the rest of the append. */
  readonly left: readonly number[];
  readonly entries: PackedLogEntries;
  readonly requests: readonly ReplicatedRequest[];
  readonly probes: readonly ProbeRequest[];
  readonly pieces: readonly FullCopyChunk[];
  readonly catchUps: readonly CatchUpMessage[];
  /** The sender has stepped down, and the receiver should campaign at once: Raft's TimeoutNow. */
  readonly handOvers: readonly PartitionTerm[];
  /**
   * Partitions in which the leader has committed the merge of all `old` replicas. An `old` replica is one that was
   * restored from a backup or written by an earlier release. From this message on, the receiver's replica is no longer
   * `old`: it is either complete or being replaced.
   */
  readonly settled: readonly number[];
  /** A piggybacked acknowledgement for the stream in the other direction. */
  receipt: PiggybackedAck | undefined;
}

/** Bit flags that a node reports as its `condition`. Each is a reason why the node should not lead. */
export const DISK_FULL_FLAG = 1;
export const NODE_STOPPING_FLAG = 2;
/** The node takes records only where a partition needs it (`catch-up/follower-suspension.ts`). */
export const NO_ROOM_FLAG = 4;
/** The node asks its leaders for permission to delete its suspended replicas. */
export const WANTS_REBUILD_FLAG = 8;
/** A full copy would not fit on the node's disk, even with its reserve. */
export const NO_COPY_FLAG = 16;

export interface Ack {
  readonly type: 'ack';
  readonly stream: ReplicationStreamId;
  /**
   * The follower has all replication messages up to this sequence number on disk, except for their entries in the
   * partitions listed in `rejected`.
   */
  readonly number: number;
  /** The `sentMs` of the acknowledged append. */
  readonly echoMs: number;
  /**
   * Partitions for which the follower rejects this stream's appends, each with the highest term that it has promised.
   */
  readonly rejected: readonly PartitionTerm[];
  readonly inventories: readonly {
    readonly partition: number;
    readonly term: Term;
    readonly inventory: ReplicaStateForNewLeader;
  }[];
  readonly offers: readonly FollowerRecordsToMerge[];
  /** The sender's bit flags, such as `DISK_FULL_FLAG`. */
  readonly condition: number;
}

export type PiggybackedAck = Pick<Ack, 'stream' | 'number' | 'echoMs'>;

export interface ElectionMessage {
  readonly type: 'ballot';
  readonly voteRequests: readonly VoteRequest[];
  readonly votes: readonly Vote[];
  readonly refusals: readonly VoteRefusal[];
}

/** A write that was accepted without the leader. */
export interface Hint {
  /**
   * The id of the client request that produced this hinted write. The same request may also reach the leader directly,
   * and the id ensures that the write takes effect only once.
   */
  readonly id: RequestId;
  readonly partition: number;
  readonly stamp: number;
  /** The key's complete record, encoded as a list of changes. */
  readonly changes: EncodedRecordChanges;
}

/**
 * The leader's acknowledgement of a hinted write (hinted handoff). The write, or a newer write of the same key, is
 * committed at the log position `at`.
 */
export interface HintCommitAck {
  readonly id: RequestId;
  readonly at: LogPosition;
}

/** The messages of hinted handoff. They may be lost or duplicated: a holder resends a hint until it is committed. */
export interface HintMessage {
  readonly type: 'hints';
  /** `keep` asks the receiver to store hints; `kept` confirms that they are durable. */
  readonly keep: readonly Hint[];
  readonly kept: readonly RequestId[];
  /**
   * `give` carries hinted writes to their partition's leader. `taken` is the leader's confirmation that they are
   * committed.
   */
  readonly give: readonly Hint[];
  readonly taken: readonly HintCommitAck[];
}

export type Message = Append | Ack | ElectionMessage | HintMessage;
