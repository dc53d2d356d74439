/**
 * The port for messages between nodes. A message is opaque bytes and is delivered whole. Framing, batching the messages
 * of an event-loop turn, and the handshake are left to the implementation.
 *
 * Connections:
 * - `connect` always creates a new connection. Two nodes may have any number of connections, both urgent and
 *   bulk. Each preserves its own order, and none blocks another.
 * - A connection is open once each side has accepted the other's identity. No message is transmitted before that.
 * - A peer from another cluster, or with the same name as the local node, is rejected with `wrong-peer`. If only one
 *   side has the feature `leaders`, the peer is rejected with `leaders-differ`. Format numbers and other features are
 *   exchanged but not checked.
 * - These are bugs in the caller and throw `InvariantError`: connecting to oneself, sending a byte range that exceeds
 *   the given buffer, calling `listen` twice, and using a transport after `close`. Using a closed connection is
 *   allowed, since it may close at any time.
 *
 * Messages, within one connection:
 * - The delivered messages are a prefix of the sent ones: in order, intact, and without duplicates. If a message is
 *   lost, all later ones are lost too, and `closed` is called.
 * - A message sent before `closed` may or may not have arrived. Only a response from the peer proves that it did.
 * - When one side closes an open connection, its queued messages are still transmitted. Unless the connection breaks,
 *   they arrive before the peer's `closed`, and then the closing side gets its own `closed`. Messages to the closing
 *   side are dropped. Closing a connection that is not yet open discards its messages.
 *
 * Limits:
 * - Messages that `send` has accepted but not yet transmitted count towards `queuedBytes`, which never exceeds
 *   `limits.queueBytes`. Each message, even an empty one, also counts a few bytes of overhead.
 * - A message that does not fit is rejected whole. An accepted message is never dropped without `closed`.
 *
 * Timeouts: the implementation probes idle connections. A side that has received nothing for about `limits.silenceMs`
 * closes with `timed-out`, as does a connection that is not open after `limits.connectMs`. Until then a connection may
 * be half-open.
 *
 * Callbacks:
 * - No callback runs synchronously inside a call to this port. A callback must not throw; if one does, the
 *   implementation lets the error propagate.
 * - `opened` is called at most once, before any other callback. `closed` is called exactly once, last, whichever side
 *   ended the connection. After a local `close`, the only callback is `closed`, with the reason `closed`.
 */
import { PROTOCOL, protocolFeature } from '../protocol.ts';

export interface Transport {
  readonly limits: TransportLimits;
  /** Starts accepting connections. `accept` is called after the handshake, with `peer` set, and before `opened`. */
  listen(accept: (connection: Connection) => ConnectionHandler): void;
  /** If the peer is unreachable, `closed` is called asynchronously with `refused` or `timed-out`. */
  connect(address: string, kind: ConnectionKind, handler: ConnectionHandler): Connection;
  /** Stops listening and closes all connections. Resolves once every handler's `closed` has run. Idempotent. */
  close(): Promise<void>;
}

/**
 * The purpose of a connection. Bulk transfers use their own connections so that they do not delay urgent requests. The
 * caller chooses the connection for each message.
 */
export type ConnectionKind = 'urgent' | 'bulk';

export interface Connection {
  readonly kind: ConnectionKind;
  /** The peer's identity, from the handshake. `undefined` until the connection is open. */
  readonly peer: PeerIdentity | undefined;
  /** The size of the messages that are queued but not yet transmitted. 0 once the connection has ended. */
  readonly queuedBytes: number;
  /** True if, after a write, further messages cannot be transmitted until a later event-loop turn, as with TLS. */
  readonly writesOncePerTurn?: boolean;
  /**
   * Queues `bytes[start, end)` as one message, to be sent at the end of the event-loop turn. The bytes are copied, so
   * the caller may reuse the buffer. With `isHeld`, the message may stay queued until `push`, `close`, or the next
   * message that is not held.
   */
  send(bytes: Uint8Array, start: number, end: number, isHeld?: boolean): SendResult;
  /**
   * Like `send`, for a message that consists of several parts. A part from `largeBuffers` may be retained instead of
   * copied, so the caller must not modify it while `largeBuffers.isShared` is true. It still gives the array back.
   */
  sendParts?(parts: readonly Uint8Array[], isHeld?: boolean): SendResult;
  /**
   * Sends all queued messages as soon as possible, including those that `send` was allowed to delay (its `isHeld`
   * argument). This method is optional, but an implementation without it must never delay messages.
   *
   * With `isImmediate`, the caller is about to block the event loop. The messages are then transmitted before the call
   * returns, unless an earlier write is still in progress.
   */
  push?(isImmediate?: boolean): void;
  /** Closes the connection. Does nothing if it is already closed. */
  close(): void;
}

/**
 * The result of `send`:
 * - `sent`: queued.
 * - `slow`: queued, but the queue has reached its high-water mark. The caller should slow down until `drained`.
 * - `refused`: not queued, because the queue is full (`drained` will follow), the message exceeds
 *   `limits.messageBytes`, or the connection has ended.
 */
export type SendResult = 'sent' | 'slow' | 'refused';

export interface ConnectionHandler {
  opened(): void;
  /** Delivers the message `bytes[start, end)`. The bytes are valid only during this call. */
  received(bytes: Uint8Array, start: number, end: number): void;
  /**
   * Signals that the caller may send again: the send queue has shrunk to half its high-water mark. Called once after
   * `send` has returned `slow` or has refused a message because the queue was full.
   */
  drained(): void;
  closed(reason: CloseReason): void;
}

/**
 * The reason why a connection ended:
 * - `refused`: nothing is listening at the address.
 * - `wrong-peer`: the handshake showed an unexpected identity.
 * - `leaders-differ`: only one side uses leader-based replication.
 * - `timed-out`: the peer did not respond in time.
 * - `reset`: the connection broke.
 * - `closed`: one side closed it.
 */
export type CloseReason = 'refused' | 'wrong-peer' | 'leaders-differ' | 'timed-out' | 'reset' | 'closed';

/**
 * The handshake feature that announces leader-based replication. A node with this feature cannot communicate with a
 * node without it.
 */
export const FEATURE_LEADER_REPLICATION = 'leaders';

/** Feature: the node answers `ask-time`, a peer's request for its wall-clock time. */
export const FEATURE_WALL_TIME_REQUESTS = 'time';

/** Feature: the node supports unsharded databases, and answers `ask-databases`. */
export const FEATURE_UNSHARDED_DATABASES = 'databases';

/** Feature: the node runs SET with IFEQ, IFNE, IFDEQ or IFDNE, and the commands DELEX, DELIFEQ, DIGEST and MSETEX. */
export const FEATURE_CONDITIONAL_WRITES = 'conditions';

/** Feature: the node relays published messages and reports its subscribers. */
export const FEATURE_PUBSUB = 'pubsub';

/** Feature: the node runs forwarded Lua scripts, and accepts their long replies in replication messages. */
export const FEATURE_SCRIPTS = 'scripts';

/** Feature: the node stores hashes, lists, sets, sorted sets and streams, and runs their commands. */
export const FEATURE_COLLECTIONS = 'collections';

/**
 * Feature: the node runs XACKDEL, XDELEX, XADD and XTRIM with KEEPREF, DELREF or ACKED, XREAD with the ID `+`,
 * ZRANK and ZREVRANK with WITHSCORE, and TORC.SETPENDING.
 */
export const FEATURE_REDIS_8_COMMANDS = 'redis-8-commands';

/** Feature: the node accepts `busy`, a peer's stall warning before a long event-loop turn. */
export const FEATURE_EVENT_LOOP_STALL_WARNINGS = 'busy-notices';

/** Feature: the node records the uses that sharding would affect, and answers `merge-uses`. */
export const FEATURE_MULTI_SLOT_USAGE_TRACKING = 'uses';

/** Feature: the node reads version 2 of the record of uses, which counts them by command and key prefix. */
export const FEATURE_USAGE_COUNTS = 'use-counts';

/** Feature: as the leader of an unsharded database, the node runs DBSIZE, FLUSHDB and the commands that list keys. */
export const FEATURE_DATABASE_WIDE_COMMANDS = 'whole-database';

/** Feature: the node answers `prepare-switch`, so databases with data can change their layout. */
export const FEATURE_SHARDING_LAYOUT_CHANGES = 'layout-changes';

/**
 * Feature: the node keeps the terms of partitions that a switch does not involve, and accepts the switch of an empty
 * database to other replicas.
 */
export const FEATURE_SELECTIVE_SWITCHES = 'selective-switches';

/** Feature: the node keeps the order of forwarded commands that follow one another in a message. */
export const FEATURE_PIPELINED_FORWARDING = 'pipelines';

/** Feature: as a leader, the node streams changed keys to the members that send `subscribe-keys`. */
export const FEATURE_TRACKING = 'tracking';

/** Feature: the node takes part in electing the master for Sentinel clients, and answers `report-master`. */
export const FEATURE_SENTINEL = 'sentinel';

/** Feature: the node evicts as a leader, answers `merge-eviction`, and accepts `sizes`. */
export const FEATURE_EVICTION = 'eviction';

/** Feature: the node reads topologies in which the replication factor changes. */
export const FEATURE_REPLICATION_CHANGES = 'replication-changes';

/**
 * Feature: the node runs commands across slots, and accepts offers of large replies. It stands for all additions of
 * release 0.4, because earlier releases accept only 32 features in a handshake.
 */
export const FEATURE_TRANSACTIONS = 'transactions';

/**
 * Feature: all additions of release 0.5, which share one name because the number of features is limited. The node
 * accepts `note-sentinel-clients`, batches of transaction steps, page lists in an `acquire`, and version 3 of the usage
 * record. It also applies default consistency levels, and answers the messages about them.
 */
export const FEATURE_RELEASE_0_5 = 'roles';

/** Feature: the node stores function libraries. Like `FEATURE_ACL_USERS`, it is not announced by an embedded node. */
export const FEATURE_LUA_FUNCTIONS = 'functions';

/** Feature: the node answers `ask-report`. Like `FEATURE_ACL_USERS`, it is not announced by an embedded node. */
export const FEATURE_DASHBOARD_REPORTS = 'reports';

/**
 * The handshake feature that announces that a node replicates ACL user accounts. It is not in the common list,
 * `DEFAULT_PEER_PROTOCOL_FEATURES`, because a node embedded in an application has no user accounts.
 */
export const FEATURE_ACL_USERS = 'users';

/** The protocol features that a node announces to its peers in the handshake. */
export const DEFAULT_PEER_PROTOCOL_FEATURES: readonly string[] = [
  FEATURE_LEADER_REPLICATION,
  protocolFeature(PROTOCOL),
  FEATURE_WALL_TIME_REQUESTS,
  FEATURE_UNSHARDED_DATABASES,
  FEATURE_CONDITIONAL_WRITES,
  FEATURE_PUBSUB,
  FEATURE_SCRIPTS,
  FEATURE_COLLECTIONS,
  FEATURE_REDIS_8_COMMANDS,
  FEATURE_EVENT_LOOP_STALL_WARNINGS,
  FEATURE_MULTI_SLOT_USAGE_TRACKING,
  FEATURE_USAGE_COUNTS,
  FEATURE_DATABASE_WIDE_COMMANDS,
  FEATURE_SHARDING_LAYOUT_CHANGES,
  FEATURE_SELECTIVE_SWITCHES,
  FEATURE_PIPELINED_FORWARDING,
  FEATURE_TRACKING,
  FEATURE_SENTINEL,
  FEATURE_RELEASE_0_5,
  FEATURE_EVICTION,
  FEATURE_REPLICATION_CHANGES,
  FEATURE_TRANSACTIONS,
];

export function isReplicationModeMismatch(a: PeerIdentity, b: PeerIdentity): boolean {
  return a.features.includes(FEATURE_LEADER_REPLICATION) !== b.features.includes(FEATURE_LEADER_REPLICATION);
}

/** A node's identity, passed to the transport on creation and sent to every peer in the handshake. */
export interface PeerIdentity {
  /** Identifies the node's cluster. Connections between nodes with different cluster ids are rejected. */
  readonly clusterId: string;
  /** The node's name, unique in its cluster. */
  readonly node: string;
  /** Incremented each time the node starts. */
  readonly boot: number;
  /** The newest version of Torc's data formats that the node can read and write. */
  readonly formatNumber: number;
  readonly features: readonly string[];
}

export interface TransportLimits {
  readonly messageBytes: number;
  /** Queue size at which `send` starts to return `slow`. Less than `queueBytes`. */
  readonly highWaterBytes: number;
  /**
   * Maximum total size of a connection's queued messages. It must be large enough for the largest message to fit into a
   * queue that has drained to half the high-water mark; otherwise that message might never be sent.
   */
  readonly queueBytes: number;
  readonly connectMs: number;
  readonly silenceMs: number;
}
