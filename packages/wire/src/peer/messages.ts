/**
 * The types of the messages between nodes. `codec.ts` encodes them as specified in
 * `docs/internals/protocols/peer-messages.md`, within the limits in `limits.ts`.
 *
 * All numbers are unsigned: u8, u16, u32 or u53 (a JavaScript safe integer). Timestamps are u53. Replica set versions
 * (`placement`), numeric node ids and request ids are u32. Database numbers (`bucket`) and partition numbers are u16.
 *
 * Every message carries a timestamp (`stamp`) from the sender's hybrid logical clock. The receiver advances its own
 * clock to that timestamp. Every request carries its remaining timeout. This is a duration instead of a deadline,
 * because the nodes' clocks differ.
 */
import type {
  DatabaseStatsRequest,
  DatabaseStatsReply,
  MergeMultiSlotCommandUsageRequest,
  ShardingLayoutSwitchRequest,
  ShardingLayoutSwitchReply,
  MergeMultiSlotCommandUsageReply,
} from './database-messages.ts';
import type { DiskMessage } from './disk-messages.ts';
import type { Reply, Request, MessageHeader } from './envelope.ts';
import type { EvictionMessage } from './eviction-messages.ts';
import type { LevelMessage } from './level-messages.ts';
import type { SearchMessage } from './search-messages.ts';
import type { FeedMessage } from './feed-messages.ts';
import type { ListingMessage } from './listing-messages.ts';
import type { LoadBalancingMessage } from './load-messages.ts';
import type {
  DrainStatusReply,
  ReplicaStatusRequest,
  ReplicaStatusReply,
  DrainStatusRequest,
} from './move-messages.ts';
import type { PubSubMessage } from './pubsub-messages.ts';
import type { ClientQueryRequest, DashboardReportRequest, DashboardReportReply } from './report-messages.ts';
import type { ScriptMessage } from './script-messages.ts';
import type { SentinelMessage } from './sentinel-messages.ts';
import type { TrackingMessage } from './tracking-messages.ts';
import type { SstableSliceTransferRequest, SstableSliceTransferReply } from './transfer-messages.ts';
import type { TunnelMessage } from './tunnel-messages.ts';
import type { MerkleMessage } from './merkle-messages.ts';
import type { BlockingWaitMessage } from './wait-messages.ts';

/** Requests the record that the receiver's replica stores for a key. */
export interface FetchRecordRequest extends Request {
  readonly kind: 'fetch';
  readonly bucket: number;
  readonly key: Uint8Array;
}

export interface FetchRecordReply extends Reply {
  readonly kind: 'fetched';
  readonly record?: Uint8Array;
}

/**
 * The reasons for rejecting a request. The wire value of a reason is its index in this list plus 2, so add new reasons
 * at the end. The wire value 1 is reserved.
 */
export const PEER_REFUSAL_CODES = [
  /** The request names a database or a replica set version that the receiver's topology does not contain yet. */
  'placement-unknown',
  /** The receiver holds no replica of the partition. */
  'not-replica',
  /** The replica may be incomplete, so it accepts writes but does not serve reads. */
  'rebuilding',
  /** The deadline had passed before the work began. */
  'expired',
  'disk-full',
  'memory-full',
  /** A block that may hold the key is corrupt, so it is unknown whether the key exists. */
  'damaged',
  'stopped',
  'too-busy',
  'bad-message',
  'key-too-long',
  'value-too-long',
  'too-many-siblings',
  /** The receiver is currently unable to change the topology or to vote on a change. */
  'not-authority',
  /** The receiver cannot list or count the keys without a scan. Since protocol 6. */
  'no-index',
] as const;

export type PeerRefusalCode = (typeof PEER_REFUSAL_CODES)[number];

/** The reply to a request that was not carried out. */
export interface RefusalReply extends Reply {
  readonly kind: 'refused';
  readonly code: PeerRefusalCode;
  /** A human-readable reason. It is truncated to 512 bytes, and anything but printable ASCII is sent as `?`. */
  readonly text: string;
  /** The encoded topology of the node that refused the request. Present only if it is newer than the requester's. */
  readonly topology?: Uint8Array;
}

/** Requests the receiver's topology if it is newer than `epoch` (u53). */
export interface TopologyRequest extends MessageHeader {
  readonly kind: 'want-topology';
  readonly epoch: number;
}

export interface TopologyMessage extends MessageHeader {
  readonly kind: 'topology';
  /** The encoded topology (`docs/internals/formats/topology.md`). */
  readonly document: Uint8Array;
}

/** A heartbeat. It also asks the receiver to send a heartbeat back. */
export interface HeartbeatMessage extends MessageHeader {
  readonly kind: 'beat';
  /** The epoch of the sender's topology: u53. */
  readonly epoch: number;
  /** Number of times that the sender has started: u53. */
  readonly boot: number;
  /** The sender's event loop lag: u32. */
  readonly lagMs: number;
  /**
   * The reading of the sender's monotonic clock when it sent this heartbeat (u53). The receiver uses it later to
   * compute a lower bound on the sender's current clock reading.
   */
  readonly nowMs: number;
}

/** The answer to a heartbeat, since protocol 6. Both sides of a shared connection ask, so it needs its own kind. */
export interface HeartbeatAnswer extends Omit<HeartbeatMessage, 'kind'> {
  readonly kind: 'beat-answer';
  /** Whether it reports that a large message is arriving, and answers no particular heartbeat. */
  readonly isProgress: boolean;
}

export const DIVERSION_STEPS = ['probe', 'echo', 'leave', 'begin', 'end', 'return'] as const;

/**
 * Moves the sender's answers off a shared connection and back, since protocol 6. `leave` and `return` are marks on the
 * shared connection, `begin` and `end` on the side connection. An `echo` answers a `probe`.
 */
export interface DiversionMessage extends MessageHeader {
  readonly kind: 'divert';
  readonly step: (typeof DIVERSION_STEPS)[number];
  /** Numbers the sender's side connections from 1, and is 0 in a probe or an echo: u53. */
  readonly side: number;
  /** Numbers the moves to and from this side connection from 1, and is 0 in a probe or an echo: u53. */
  readonly move: number;
}

/** A stall warning: the sender may be silent for a while because of a long event-loop turn. */
export interface StallWarningMessage extends MessageHeader {
  readonly kind: 'busy';
  /** Counts the sender's warnings since its start, from 1: u53. A warning replaces those with lower numbers. */
  readonly sequence: number;
  /** The longest that the silence may last, or 0 if the work has ended: u32. */
  readonly durationMs: number;
}

/** Carries a replication message, which has its own encoding (`docs/internals/protocols/leader-messages.md`). */
export interface ReplicationEnvelope extends MessageHeader {
  readonly kind: 'lead';
  readonly body: Uint8Array;
  /** Further parts of the body, for `encodeMessageInParts`. A decoded message has its whole body in `body`. */
  readonly moreParts?: readonly Uint8Array[] | undefined;
}

/**
 * Carries commands that a node forwards to the leader of their keys, or the leader's results. The body is opaque at
 * this layer.
 */
export interface ForwardedCommandsEnvelope extends MessageHeader {
  readonly kind: 'run';
  readonly body: Uint8Array;
}

/** Carries gossip (`docs/internals/protocols/gossip-messages.md`). */
export interface GossipEnvelope extends MessageHeader {
  readonly kind: 'gossip';
  readonly body: Uint8Array;
}

export interface NodeBootCountAndBootId {
  /** The node's boot count (u53): how many times it had been started from its data directory, as of this startup. */
  readonly boot: number;
  /**
   * A random id (u32) that the node chooses at each startup. The boot count alone does not identify a startup, because
   * nodes started from two copies of one data directory have the same boot count.
   */
  readonly bootId: number;
}

/**
 * Announces that the sender has started. The receiver records each startup, so that it can later detect whether the
 * sender's disk was wiped or restored from an old copy.
 */
export interface AnnounceNodeBootRequest extends Request, NodeBootCountAndBootId {
  readonly kind: 'greet';
  /**
   * The sender's previous startup, as the receiver has it on record. By setting this field, the sender confirms that
   * its own disk also has a record of that startup. The receiver then knows that the sender's disk was not wiped or
   * restored from an old copy.
   */
  readonly after?: NodeBootCountAndBootId;
}

/**
 * The reply to `AnnounceNodeBootRequest`, the request with which a node announces that it has started. Normally this
 * reply confirms that the new startup has been recorded durably. However, the replying node may have a record of an
 * earlier startup of that node which the request did not mention. It then does not record the new startup, and returns
 * the earlier one in `knows`.
 */
export interface AnnounceNodeBootReply extends Reply {
  readonly kind: 'greeted';
  /** The epoch of the replying node's topology: u53. */
  readonly epoch: number;
  /**
   * An earlier startup of the node that sent the `AnnounceNodeBootRequest` request. It is present if the replying node
   * has this startup on record, but the request did not mention it. In that case, the replying node has not recorded
   * the new startup.
   */
  readonly knows?: NodeBootCountAndBootId;
}

export interface PartitionReplicaReference {
  /**
   * The name of the replica's placement class, which is a group of databases with the same replication settings. It is
   * 1 to 64 bytes of printable ASCII.
   */
  readonly placementClass: string;
  readonly partition: number;
  /** The version of the partition's replica set that the request is based on. */
  readonly placement: number;
}

/**
 * A request to change the state of the sender's own replicas in the topology. It is sent to a voter, one of the nodes
 * that agree on topology changes.
 */
export interface ChangeReplicaStateRequest extends Request {
  readonly kind: 'change-replicas';
  /**
   * The new state of the replicas listed in `replicas`. `rebuilding` means that they may be missing data, and `filled`
   * means that they have all their data again. If the state is `rebuilding` and the list is empty, the change applies
   * to all of the sender's replicas. `forked` needs protocol 6, and moves the listed partitions past the generation of
   * their listed placement numbers. The sender need not hold them.
   */
  readonly change: 'rebuilding' | 'filled' | 'forked';
  readonly replicas: readonly PartitionReplicaReference[];
}

export interface ChangeReplicaStateReply extends Reply {
  readonly kind: 'replicas-changed';
  /** The current topology, encoded. */
  readonly document: Uint8Array;
}

/**
 * Carries a request of the consensus protocol for topology changes (`docs/internals/protocols/agreement-messages.md`).
 */
export interface ConsensusRequest extends Request {
  readonly kind: 'ask-voter';
  readonly body: Uint8Array;
}

export interface ConsensusReply extends Reply {
  readonly kind: 'voted';
  readonly body: Uint8Array;
}

/** Sends the sender's ACL users (`docs/internals/formats/users.md`) for the receiver to merge. */
export interface MergeAclUsersRequest extends Request {
  readonly kind: 'merge-users';
  readonly document: Uint8Array;
}

/** Confirms that the users were merged and are durable. */
export interface MergeAclUsersReply extends Reply {
  readonly kind: 'users-merged';
  /** The encoded list of ACL users after the merge. Present only if it differs from the list in the request. */
  readonly document?: Uint8Array;
}

/** Requests the wall-clock time that the receiver uses for key expiry. */
export interface WallTimeRequest extends Request {
  readonly kind: 'ask-time';
}

export interface WallTimeReply extends Reply {
  readonly kind: 'time';
  /** The time that the sender uses for expiry, in ms since 1970: u53. */
  readonly wallMs: number;
}

export type PeerMessage =
  | FetchRecordRequest
  | FetchRecordReply
  | RefusalReply
  | TopologyRequest
  | TopologyMessage
  | HeartbeatMessage
  | HeartbeatAnswer
  | DiversionMessage
  | StallWarningMessage
  | GossipEnvelope
  | ListingMessage
  | FeedMessage
  | AnnounceNodeBootRequest
  | AnnounceNodeBootReply
  | ChangeReplicaStateRequest
  | ChangeReplicaStateReply
  | ConsensusRequest
  | ConsensusReply
  | MergeAclUsersRequest
  | MergeAclUsersReply
  | MerkleMessage
  | SstableSliceTransferRequest
  | SstableSliceTransferReply
  | ReplicaStatusRequest
  | ReplicaStatusReply
  | LoadBalancingMessage
  | PubSubMessage
  | ScriptMessage
  | BlockingWaitMessage
  | TrackingMessage
  | SentinelMessage
  | TunnelMessage
  | WallTimeRequest
  | WallTimeReply
  | DrainStatusRequest
  | DrainStatusReply
  | MergeMultiSlotCommandUsageRequest
  | MergeMultiSlotCommandUsageReply
  | DiskMessage
  | EvictionMessage
  | LevelMessage
  | SearchMessage
  | DatabaseStatsRequest
  | DatabaseStatsReply
  | ShardingLayoutSwitchRequest
  | ShardingLayoutSwitchReply
  | DashboardReportRequest
  | DashboardReportReply
  | ClientQueryRequest
  | ReplicationEnvelope
  | ForwardedCommandsEnvelope;
