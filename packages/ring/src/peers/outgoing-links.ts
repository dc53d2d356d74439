/**
 * Keeps this node's *link* to each other member open: the connection on which it sends, and on which the answers
 * return. Two members in one data centre share one connection for both their links
 * (`docs/internals/connections.md`).
 *
 * 1. A link leaves its connection only by closing it, so both sides learn that messages may have been lost.
 * 2. A link opens only when this node's own dial has reached the member. If the same process already uses a connection
 *    for its link, this link joins it, and the dial is closed unused.
 * 3. If two dials cross, the member with the higher number dials again, and then joins the other's connection.
 */
import { assert } from '@torc/base/assert';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Random } from '@torc/base/ports/random';
import type { CloseReason, Connection, ConnectionHandler, PeerIdentity, Transport } from '@torc/base/ports/transport';
import { protocolOf } from '@torc/base/protocol';
import type { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import { minProtocolOf } from '@torc/cluster/format-upgrades';
import type { PeerHandlers } from './peer-handlers.ts';
import { PeerProtocols } from './peer-protocols.ts';
import type { PendingRequest, NoReplyReason } from './peer-request.ts';
import type { RingView } from '../membership/ring-view.ts';
import { memberActorIdOf } from './unknown-peers.ts';
import type { Tunnel } from './tunnel.ts';
import type { TunnelHost } from './tunnel-host.ts';

export const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;

/** The state of this node's link to a peer. The object persists across reconnects. */
export interface Link {
  readonly actor: number;
  readonly address: string;
  connection: Connection | undefined;
  /** The same object as `connection`, if that began as a tunnel. */
  tunnel?: Tunnel | undefined;
  /**
   * The direct connection that the peer last began to use for its own link. It equals `connection` if that is shared.
   */
  peersConnection?: Connection | undefined;
  /** The latest result of `connectBulk`, for statistics. A closed connection has no queue. */
  bulk?: Connection;
  isOpen: boolean;
  /**
   * Whether to send the peer a heartbeat in the next heartbeat round. Set when a message is sent to the peer, or when
   * gossip suspects that the peer is down.
   */
  isWanted: boolean;
  /** When the oldest unanswered heartbeat on this connection was sent. Infinite if there is none. */
  askedMs: number;
  /** When the peer last answered on this connection. The failure detector counts all of the peer's connections. */
  answeredMs: number;
  /** The heartbeats sent on this link, and how many of them are no longer awaited. */
  beatsSent: number;
  beatsAnswered: number;
  /** When a large message, in either direction, was last known to be arriving. */
  progressedMs: number;
  /** The number of open direct connections that broke since `LinkDetour` last looked. */
  resets: number;
  /** The bytes sent since `AnswerDiversions` last probed the link. */
  unprobedBytes: number;
  /** When this node last gave up the link's connection by choice, to dial again at once. */
  redialledMs?: number;
  backoffMs: number;
  retry: Timer | undefined;
  readonly waiting: Map<number, PendingRequest>;
}

/** Heartbeats and their answers may be queued behind a large message, so its progress stands in for them. */
export function recordProgress(link: Link, nowMs: number): void {
  link.askedMs = Number.POSITIVE_INFINITY;
  link.beatsAnswered = link.beatsSent;
  link.progressedMs = nowMs;
}

export interface OutgoingLinksDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly ring: RingView;
  readonly detector: PeerSilenceDetector;
  readonly handlers: PeerHandlers;
  readonly tunnels: TunnelHost;
  /** Creates the handler of a connection that this node has opened. `connectionOf` may be called in its callbacks. */
  readonly handlerOf: (actor: number, connectionOf: () => Connection) => ConnectionHandler;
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
  /** The members whose release was refused at the latest attempt to connect, with their protocol numbers. */
  readonly incompatible: Map<number, number> = new Map();
  /** The lowest protocol number that the formats of the ring allow. */
  minProtocol = 0;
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
      this.incompatible.delete(actor);
      this.#drop(link, 'lost');
      this.#deps.onRemoved(actor);
      this.#deps.handlers.emit('lost', actor);
    }
    this.#refuseOldMembers();
    for (const [actor, address] of members) {
      if (this.links.has(actor)) continue;
      const closed = { connection: undefined, isOpen: false, isWanted: false, retry: undefined, unprobedBytes: 0 };
      const never = Number.NEGATIVE_INFINITY;
      const health = { askedMs: Number.POSITIVE_INFINITY, answeredMs: never, progressedMs: never, resets: 0 };
      const state = { ...closed, ...health, beatsSent: 0, beatsAnswered: 0 };
      const link: Link = { actor, address, backoffMs: FIRST_BACKOFF_MS, waiting: new Map(), ...state };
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
    if (link.tunnel?.isRelayed === true) {
      const tunnel = this.#deps.tunnels.open(actor, link.tunnel.via, 'bulk');
      tunnel.handler = { opened: ignore, received: ignore, drained: ignore, closed };
      link.bulk = tunnel;
      return tunnel;
    }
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

  /** Replaces the link's connection with an open tunnel. */
  adopt(link: Link, tunnel: Tunnel): void {
    this.#abandon(link);
    link.connection = tunnel;
    link.tunnel = tunnel;
    tunnel.handler = this.#deps.handlerOf(link.actor, () => tunnel);
    tunnel.handler.opened();
  }

  /** Replaces the link's connection with a new direct one. */
  redial(link: Link): void {
    link.redialledMs = this.#deps.clock.monotonicMs();
    this.#abandon(link);
    this.#connect(link);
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
   * Records the protocol of a member that has connected, in either direction. Returns false if its release is too old
   * for the formats of the ring.
   */
  admit(actor: number, { peer }: Connection): boolean {
    if (peer === undefined) return true;
    const protocol = protocolOf(peer.features);
    this.protocols.note(actor, protocol);
    if (protocol < this.minProtocol) return false;
    this.incompatible.delete(actor);
    return true;
  }

  /** Called when a connection that this node has opened is ready. */
  onDialled(actor: number, dialled: Connection): void {
    const link = this.links.get(actor);
    assert(link?.connection === dialled, 'a dial that its link has given up was closed, and does not open');
    if (memberActorIdOf(this.#deps.ring.topology, dialled.peer) !== actor) return dialled.close();
    if (!this.admit(actor, dialled)) return dialled.close();
    if (this.#mayJoin(link)) {
      link.connection = link.peersConnection;
      dialled.close();
    }
    link.isOpen = true;
    link.askedMs = Number.POSITIVE_INFINITY;
    this.#deps.detector.recordMessage(actor, this.#deps.clock.monotonicMs());
    this.#deps.onOpened(link);
    this.#deps.handlers.emit('reached', actor);
  }

  /** Called when a peer has begun to use a direct connection for its link. */
  onPeerLink(link: Link, connection: Connection): void {
    const wasShared = link.connection === link.peersConnection;
    link.peersConnection = connection;
    if (wasShared || !link.isOpen || link.connection === connection) return;
    if (this.#deps.ring.actor > link.actor && this.#mayJoin(link)) this.redial(link);
  }

  /** Called when any connection with a member has ended, or has been closed because the member has replaced it. */
  onClosed(actor: number, connection: Connection, reason: CloseReason, refusedPeer?: PeerIdentity): void {
    const link = this.links.get(actor);
    if (link?.peersConnection === connection) link.peersConnection = undefined;
    if (link?.connection !== connection) return;
    if (reason === 'reset' && link.isOpen && link.tunnel?.hasMoved !== false) link.resets += 1;
    const { peer } = connection;
    this.#noteRefusal(link, peer && protocolOf(peer.features) < this.minProtocol ? peer : refusedPeer);
    if (reason === 'refused' || reason === 'incompatible')
      this.#deps.detector.recordRefusal(actor, this.#deps.clock.monotonicMs());
    this.#drop(link, 'lost');
    this.#connectLater(link);
    this.#deps.handlers.emit('lost', actor);
  }

  close(): void {
    this.isClosed = true;
    // Pending requests may have been executed, so they end as `lost`, not `unreachable`.
    for (const link of this.links.values()) this.#drop(link, 'lost');
    this.links.clear();
  }

  /** Disconnects the members that were downgraded while the voters were agreeing on a new format. */
  #refuseOldMembers(): void {
    this.minProtocol = minProtocolOf(this.#deps.ring.topology);
    for (const actor of this.protocols.lacking(this.minProtocol)) {
      if (this.protocols.of(actor) === undefined) continue;
      this.links.get(actor)?.connection?.close();
      this.#deps.onTooOld(actor);
    }
  }

  /** A refused node of another name has merely taken the member's address. */
  #noteRefusal({ actor }: Link, peer: PeerIdentity | undefined): void {
    this.incompatible.delete(actor);
    if (peer === undefined || peer.node !== this.#deps.ring.member(actor)?.id) return;
    const protocol = protocolOf(peer.features);
    this.incompatible.set(actor, protocol);
    this.protocols.note(actor, protocol);
  }

  /**
   * Whether the link's connection is direct, and reaches the process that uses `peersConnection`. Between data
   * centres, appends often outrun the network, and diverting the answers would cost round trips.
   */
  #mayJoin({ actor, connection, peersConnection, tunnel }: Link): boolean {
    const { ring } = this.#deps;
    if (tunnel !== undefined || peersConnection === undefined) return false;
    return peersConnection.peer?.boot === connection?.peer?.boot && ring.dcOf(actor) === ring.dcOf(ring.actor);
  }

  #connect(link: Link): void {
    const handler = this.#deps.handlerOf(link.actor, () => connection);
    const connection: Connection = this.#deps.transport.connect(link.address, 'urgent', handler);
    link.connection = connection;
  }

  #abandon(link: Link): void {
    const wasOpen = link.isOpen;
    this.#drop(link, 'lost');
    if (wasOpen) this.#deps.handlers.emit('lost', link.actor);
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
    if (link.peersConnection === connection) link.peersConnection = undefined;
    link.tunnel = undefined;
    link.isOpen = false;
    link.beatsAnswered = link.beatsSent;
    this.#allUpUntilMs = Number.NEGATIVE_INFINITY;
    link.retry?.cancel();
    connection?.close();
    for (const waiting of link.waiting.values()) waiting.resolve(why);
  }
}
