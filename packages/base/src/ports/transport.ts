/**
 * The port for messages between nodes. A message is opaque bytes and is delivered whole. Framing, batching the messages
 * of an event-loop turn, and the handshake are left to the implementation.
 *
 * Connections:
 * - `connect` always creates a new connection. Two nodes may have any number of connections, both urgent and
 *   bulk. Each preserves its own order, and none blocks another.
 * - A connection is open once each side has accepted the other's identity. No message is transmitted before that.
 * - A peer from another cluster, or with the same name as the local node, is rejected with `wrong-peer`. If the
 *   protocol numbers are too far apart (`protocol.ts`), it is rejected with `incompatible`. Format numbers and other
 *   features are exchanged but not checked.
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
import { areCompatible, protocolOf } from '../protocol.ts';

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
  /** How much of the next message has arrived, while the rest has not. */
  readonly partialBytes?: number;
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
  /** With `incompatible`, the side that dialled also gets the identity of the peer. */
  closed(reason: CloseReason, refusedPeer?: PeerIdentity): void;
}

/**
 * The reason why a connection ended:
 * - `refused`: nothing is listening at the address.
 * - `wrong-peer`: the handshake showed an unexpected identity.
 * - `incompatible`: the releases of the two sides are too far apart.
 * - `timed-out`: the peer did not respond in time.
 * - `reset`: the connection broke.
 * - `closed`: one side closed it.
 */
export type CloseReason = 'refused' | 'wrong-peer' | 'incompatible' | 'timed-out' | 'reset' | 'closed';

/** The roles that a node announces besides its protocol number. An embedded node has none of them. */
export const FEATURE_ACL_USERS = 'users';
export const FEATURE_LUA_FUNCTIONS = 'functions';
export const FEATURE_DASHBOARD_REPORTS = 'reports';

export function areIncompatible(a: PeerIdentity, b: PeerIdentity): boolean {
  return !areCompatible(protocolOf(a.features), protocolOf(b.features));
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
