/** Keeps one connection open to each other member, reconnects with a backoff, and receives the replies on it. */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Random } from '@torc/base/ports/random';
import { FEATURE_COLLECTIONS, FEATURE_TRANSACTIONS, type Connection, type Transport } from '@torc/base/ports/transport';
import { protocolOf } from '@torc/base/protocol';
import type { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import type { Topology } from '@torc/cluster/topology/topology';
import { allowsTransactions } from '@torc/cluster/transactions/topology-format';
import type { PeerHandlers } from './peer-handlers.ts';
import { PeerProtocols } from './peer-protocols.ts';
import type { PendingRequest, NoReplyReason } from './peer-request.ts';
import type { RingView } from '../membership/ring-view.ts';
import { memberActorIdOf } from './unknown-peers.ts';
import type { MessageIo } from './message-io.ts';

const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;

export const DATA_FEATURES: readonly string[] = [FEATURE_COLLECTIONS, FEATURE_TRANSACTIONS];

/** The state of this node's outgoing connection to a peer. The object persists across reconnects. */
export interface Link {
  readonly actor: number;
  readonly address: string;
  connection: Connection | undefined;
  /** The latest result of `connectBulk`, for statistics. A closed connection has no queue. */
  bulk?: Connection;
  isOpen: boolean;
  /**
   * Whether to send the peer a heartbeat in the next heartbeat round. Set when a message is sent to the peer, or when
   * gossip suspects that the peer is down.
   */
  isWanted: boolean;
  backoffMs: number;
  retry: Timer | undefined;
  readonly waiting: Map<number, PendingRequest>;
}

export interface OutgoingLinksDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly ring: RingView;
  readonly detector: PeerSilenceDetector;
  readonly handlers: PeerHandlers;
  readonly io: MessageIo;
  /** Called before the `reached` event. */
  readonly onOpened: (link: Link) => void;
  /** Called before the `lost` event, if the peer or this node has left the ring. */
  readonly onRemoved: (actor: number) => void;
  /** Called for a connected peer that `admit` would now reject. */
  readonly onTooOld: (actor: number) => void;
}

export class OutgoingLinks {
  readonly links: Map<number, Link> = new Map();
  readonly protocols: PeerProtocols = new PeerProtocols();
  readonly knownFeatures: KnownPeerFeatures = new KnownPeerFeatures();
  /** Members that run an older release without leader-based replication. The handshake with them fails. */
  readonly incompatible: Set<number> = new Set();
  isClosed = false;
  readonly #deps: OutgoingLinksDeps;
  /** Caches the result of `areAllUp`: until this time, all peers count as reachable without another check. */
  #allUpUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: OutgoingLinksDeps) {
    this.#deps = deps;
  }

  /**
   * Updates the outgoing connections to match the topology: one for each other member, or none if this node was
   * removed.
   */
  sync(): void {
    if (this.isClosed) return;
    const { ring } = this.#deps;
    const members = new Map((ring.self === undefined ? [] : ring.topology.members).map(({ actor, id }) => [actor, id]));
    members.delete(ring.actor);
    this.protocols.setMembers([...members.keys()]);
    this.#allUpUntilMs = Number.NEGATIVE_INFINITY;
    for (const [actor, link] of this.links) {
      if (members.has(actor)) continue;
      this.links.delete(actor);
      this.knownFeatures.forget(actor);
      this.#drop(link, 'lost');
      this.#deps.onRemoved(actor);
      this.#deps.handlers.emit('lost', actor);
    }
    this.#refuseOldMembers();
    for (const [actor, address] of members) {
      if (this.links.has(actor)) continue;
      const closed = { connection: undefined, isOpen: false, isWanted: false, retry: undefined };
      const link: Link = { actor, address, backoffMs: FIRST_BACKOFF_MS, waiting: new Map(), ...closed };
      this.links.set(actor, link);
      this.#connect(link);
    }
  }

  /** Whether every peer is connected and up. While that holds, the result is recomputed only about once a second. */
  areAllUp(nowMs: number): boolean {
    if (nowMs < this.#allUpUntilMs) return true;
    const { detector } = this.#deps;
    let untilMs = Number.POSITIVE_INFINITY;
    for (const { actor, isOpen } of this.links.values()) {
      if (!isOpen || detector.isDown(actor, nowMs)) return false;
      untilMs = Math.min(untilMs, detector.upUntilMs(actor, nowMs));
    }
    this.#allUpUntilMs = untilMs;
    return true;
  }

  /**
   * Opens a further connection to a connected peer, for one-way bulk traffic that must not delay other messages. The
   * caller owns it, and may send at once.
   */
  connectBulk(actor: number, closed: () => void): Connection | undefined {
    const link = this.links.get(actor);
    if (link?.isOpen !== true) return undefined;
    const ignore = (): void => {};
    const connection = this.#deps.transport.connect(link.address, 'bulk', {
      opened: () => {
        if (memberActorIdOf(this.#deps.ring.topology, connection.peer) !== actor) connection.close();
      },
      received: ignore,
      drained: ignore,
      closed,
    });
    link.bulk = connection;
    return connection;
  }

  /**
   * Shortens the reconnect delay for a peer that has just connected to this node, and is therefore up. With the full
   * backoff, the peer could wait seconds for this node's votes and appends.
   */
  dialBack(actor: number): void {
    const link = this.links.get(actor);
    if (link === undefined || link.connection !== undefined) return;
    link.retry?.cancel();
    link.retry = this.#deps.clock.setTimer(FIRST_BACKOFF_MS, () => this.#connect(link));
  }

  /**
   * Records the features of a member that has connected, in either direction. Returns false instead if its release
   * is too old for the data that the ring may have.
   */
  admit(actor: number, { peer }: Connection): boolean {
    if (peer === undefined) return true;
    if (requiredFeaturesOf(this.#deps.ring.topology).some((feature) => !peer.features.includes(feature))) return false;
    if (!this.links.has(actor)) return true;
    this.knownFeatures.note(actor, peer.features);
    this.protocols.note(actor, protocolOf(peer.features));
    return true;
  }

  close(): void {
    this.isClosed = true;
    // Pending requests may have been executed, so they end as `lost`, not `unreachable`.
    for (const link of this.links.values()) this.#drop(link, 'lost');
    this.links.clear();
  }

  /** Disconnects the members that were downgraded while the voters were allowing new kinds of data. */
  #refuseOldMembers(): void {
    const required = requiredFeaturesOf(this.#deps.ring.topology);
    for (const actor of new Set(required.flatMap((feature) => this.knownFeatures.lacking(feature)))) {
      this.knownFeatures.forget(actor);
      this.links.get(actor)?.connection?.close();
      this.#deps.onTooOld(actor);
    }
  }

  #connect(link: Link): void {
    const { transport, clock } = this.#deps;
    const connection = transport.connect(link.address, 'urgent', {
      opened: () => {
        if (memberActorIdOf(this.#deps.ring.topology, connection.peer) !== link.actor) return connection.close();
        if (!this.admit(link.actor, connection)) return connection.close();
        link.isOpen = true;
        this.incompatible.delete(link.actor);
        this.#deps.detector.recordMessage(link.actor, this.#deps.clock.monotonicMs());
        this.#deps.onOpened(link);
        this.#deps.handlers.emit('reached', link.actor);
      },
      received: (bytes, start, end) => this.#received(link, bytes, start, end),
      drained: () => {},
      closed: (reason) => {
        if (link.connection !== connection) return;
        if (reason === 'leaders-differ') this.incompatible.add(link.actor);
        else this.incompatible.delete(link.actor);
        if (reason === 'refused') this.#deps.detector.recordRefusal(link.actor, clock.monotonicMs());
        this.#drop(link, 'lost');
        this.#connectLater(link);
        this.#deps.handlers.emit('lost', link.actor);
      },
    });
    link.connection = connection;
  }

  #connectLater(link: Link): void {
    if (this.isClosed || this.links.get(link.actor) !== link) return;
    // Jitter keeps nodes that lost each other from reconnecting in lockstep.
    const delayMs = link.backoffMs * (0.5 + this.#deps.random.fraction());
    link.backoffMs = Math.min(link.backoffMs * 2, MAX_BACKOFF_MS);
    link.retry = this.#deps.clock.setTimer(delayMs, () => this.#connect(link));
  }

  #drop(link: Link, why: NoReplyReason): void {
    const { connection } = link;
    link.connection = undefined;
    link.isOpen = false;
    this.#allUpUntilMs = Number.NEGATIVE_INFINITY;
    link.retry?.cancel();
    connection?.close();
    for (const waiting of link.waiting.values()) waiting.resolve(why);
  }

  #received(link: Link, bytes: Uint8Array, start: number, end: number): void {
    const message = this.#deps.io.decode(bytes, start, end);
    if (message === undefined) {
      link.connection?.close();
      return;
    }
    this.#deps.detector.recordMessage(link.actor, this.#deps.clock.monotonicMs());
    // Reset the backoff here, not on open, or a peer that accepts and then closes would be retried without a pause.
    link.backoffMs = FIRST_BACKOFF_MS;
    if ('id' in message && !('remainingMs' in message)) link.waiting.get(message.id)?.resolve(message);
    else if (!this.#deps.handlers.deliver(link.actor, message)) link.connection?.close();
  }
}

/** The features without which a member would ignore or damage the data that this topology allows. */
export function requiredFeaturesOf(topology: Topology): readonly string[] {
  if (allowsTransactions(topology)) return DATA_FEATURES;
  return topology.allowsCollections === true ? [FEATURE_COLLECTIONS] : [];
}

/**
 * The features that each member announced in its latest handshake with this node. They are remembered while the member
 * is down, so that the failure of a member neither enables nor disables a feature.
 */
export class KnownPeerFeatures {
  readonly #announced = new Map<number, readonly string[]>();
  /** Caches the results of `lacking`, which is called for every command that needs a feature. */
  readonly #lacking = new Map<string, readonly number[]>();

  note(actor: number, features: readonly string[]): void {
    this.#announced.set(actor, features);
    this.#lacking.clear();
  }

  /** Call when a member has left the ring. */
  forget(actor: number): void {
    this.#announced.delete(actor);
    this.#lacking.clear();
  }

  /** Whether the member is known to have a feature. */
  has(actor: number, feature: string): boolean {
    return this.#announced.get(actor)?.includes(feature) === true;
  }

  /** Returns the members that lack a feature. A member that has not been connected since the start is not listed. */
  lacking(feature: string): readonly number[] {
    let actors = this.#lacking.get(feature);
    if (actors === undefined) {
      actors = [...this.#announced].filter(([, features]) => !features.includes(feature)).map(([actor]) => actor);
      this.#lacking.set(feature, actors);
    }
    return actors;
  }
}
