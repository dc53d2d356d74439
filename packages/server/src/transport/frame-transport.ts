/**
 * Implements the `Transport` interface on top of byte streams (links). It manages the framed connections and their
 * limits, and checks the timeouts of all connections with a single timer. `transport-tcp.ts` and `transport-memory.ts`
 * supply the links.
 */
import { assert } from '@torc/base/assert';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type {
  Connection,
  ConnectionHandler,
  ConnectionKind,
  PeerIdentity,
  Transport,
  TransportLimits,
} from '@torc/base/ports/transport';
import { HEADER_BYTES } from '@torc/wire/frame/frame';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { ByteLink, LinkDialerAndListener } from './link.ts';
import { PeerConnection, type PeerConnectionContext, PeerTraffic } from './peer-connection.ts';

export const DEFAULT_TRANSPORT_LIMITS: TransportLimits = {
  messageBytes: PEER_LIMITS.messageBytes,
  highWaterBytes: 4 * 1024 * 1024,
  queueBytes: 64 * 1024 * 1024,
  connectMs: 3000,
  silenceMs: 10_000,
};

/**
 * Maximum number of incoming connections. `MAX_HANDSHAKING` limits how many of them may still be in their handshake.
 * Connections beyond either limit are rejected.
 */
const MAX_INCOMING = 1024;
const MAX_HANDSHAKING = 64;

/**
 * The interval between timeout checks, as a fraction of the connect timeout or the silence timeout, whichever is
 * shorter.
 */
const TIMEOUT_CHECK_FRACTION = 1 / 8;

/** A callback for a rejected peer connection. `why` is a reason code from `docs/internals/protocols/peer-wire.md`. */
type RefusalListener = (peer: PeerIdentity | undefined, why: string) => void;

export interface FrameTransportDeps {
  readonly clock: Clock;
  readonly identity: PeerIdentity;
  /** This node's own address. */
  readonly address: string;
  readonly network: LinkDialerAndListener;
  readonly limits?: TransportLimits;
  /** Called for every rejected peer. */
  readonly refused?: RefusalListener;
  /** Default: every peer that the network lets through is admitted. */
  readonly admitsUnauthenticated?: (peer: PeerIdentity) => boolean;
  readonly traffic?: PeerTraffic;
}

export class FrameTransport implements Transport, PeerConnectionContext {
  readonly limits: TransportLimits;
  readonly clock: Clock;
  readonly identity: PeerIdentity;
  readonly refused: RefusalListener;
  readonly admitsUnauthenticated: (peer: PeerIdentity) => boolean;
  readonly traffic: PeerTraffic;
  readonly #address: string;
  readonly #network: LinkDialerAndListener;
  /** All connections that are open or still closing. A connection is removed when its `closed` callback is called. */
  readonly #connections = new Set<PeerConnection>();
  readonly #incoming = new Set<PeerConnection>();
  readonly #timeoutCheckMs: number;
  #accept: ((connection: Connection) => ConnectionHandler) | undefined;
  #isClosing = false;
  #whenEmpty: (() => void)[] = [];
  #timeoutTimer: Timer | undefined;

  constructor({
    clock,
    identity,
    address,
    network,
    limits = DEFAULT_TRANSPORT_LIMITS,
    refused = () => {},
    admitsUnauthenticated = () => true,
    traffic = new PeerTraffic(),
  }: FrameTransportDeps) {
    const { messageBytes, highWaterBytes, queueBytes, connectMs, silenceMs } = limits;
    assert(highWaterBytes < queueBytes, 'the high-water mark must be below the queue limit');
    assert(
      messageBytes + HEADER_BYTES + highWaterBytes / 2 <= queueBytes,
      'the largest message must fit in a queue that has just drained',
    );
    this.limits = limits;
    this.clock = clock;
    this.identity = identity;
    this.refused = refused;
    this.admitsUnauthenticated = admitsUnauthenticated;
    this.traffic = traffic;
    this.#address = address;
    this.#network = network;
    this.#timeoutCheckMs = Math.min(connectMs, silenceMs) * TIMEOUT_CHECK_FRACTION;
    network.listen((link) => this.#onIncoming(link));
  }

  /**
   * The callback that accepts incoming connections. It is undefined once `close` has been called, so that no more are
   * accepted.
   */
  get accept(): ((connection: Connection) => ConnectionHandler) | undefined {
    return this.#isClosing ? undefined : this.#accept;
  }

  listen(accept: (connection: Connection) => ConnectionHandler): void {
    assert(!this.#isClosing, 'transport.listen after close');
    assert(this.#accept === undefined, 'transport.listen twice');
    this.#accept = accept;
  }

  connect(address: string, kind: ConnectionKind, handler: ConnectionHandler): Connection {
    assert(!this.#isClosing, 'transport.connect after close');
    assert(address !== this.#address, 'transport.connect to itself');
    const { link, node } = this.#network.dial(address) ?? { link: absentLink(this.clock), node: undefined };
    return this.#track(new PeerConnection(this, link, { kind, handler, node }));
  }

  async close(): Promise<void> {
    if (!this.#isClosing) {
      this.#isClosing = true;
      this.#network.close();
      for (const connection of this.#connections) connection.close();
    }
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#whenEmpty.push(resolve);
    });
  }

  forget(connection: PeerConnection): void {
    this.#connections.delete(connection);
    this.#incoming.delete(connection);
    if (this.#connections.size > 0) return;
    this.#timeoutTimer?.cancel();
    this.#timeoutTimer = undefined;
    // Wake the callers that are waiting for all connections to close. They run in a later microtask, so the last
    // connection's handler is still notified of the close before they continue.
    for (const resolve of this.#whenEmpty.splice(0)) resolve();
  }

  #onIncoming(link: ByteLink): void {
    let handshaking = 0;
    for (const connection of this.#incoming) if (connection.isIncomingHandshake) handshaking += 1;
    if (this.#isClosing || this.#incoming.size >= MAX_INCOMING || handshaking >= MAX_HANDSHAKING) {
      link.destroy();
      return;
    }
    this.#incoming.add(this.#track(new PeerConnection(this, link, undefined)));
  }

  #track(connection: PeerConnection): PeerConnection {
    this.#connections.add(connection);
    if (this.#timeoutTimer === undefined) this.#checkTimeoutsLater();
    return connection;
  }

  #checkTimeoutsLater(): void {
    const dueMs = this.clock.monotonicMs() + this.#timeoutCheckMs;
    this.#timeoutTimer = this.clock.setTimer(this.#timeoutCheckMs, () => {
      this.#checkTimeoutsLater();
      const nowMs = this.clock.monotonicMs();
      for (const connection of this.#connections) connection.checkTimeouts(nowMs, nowMs - dueMs);
    });
  }
}

/** Creates a stub link for an unknown address. It never connects, and reports `refused`. */
function absentLink(clock: Clock): ByteLink {
  return {
    begin: (events) => clock.onTurnEnd(() => events.ended('refused')),
    write: () => {},
    finish: () => {},
    destroy: () => {},
  };
}
