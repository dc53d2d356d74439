/**
 * The interface through which a node sends requests and messages to the other members. It composes this node's links
 * (`outgoing-links.ts`), its side of the other members' links (`incoming-links.ts`), and the heartbeats. Where the
 * network between two members fails, other members relay their links (`route-finder.ts`).
 *
 * A node sends requests on its link, and replies return on the same connection. Nothing is retried here, because a
 * request whose connection is lost may have been executed.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Random } from '@torc/base/ports/random';
import type { Connection, ConnectionHandler, PeerIdentity, Transport } from '@torc/base/ports/transport';
import type { StallWarningTracker } from '@torc/cluster/failure/stall-warning-tracker';
import type { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import type { PeerMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { Deadlines } from '@torc/node/time/deadlines';
import { AnswerDiversions } from './answer-diversions.ts';
import type { AnswerMerger } from './answer-merger.ts';
import { EventLoopStallWarningExchange } from './event-loop-stall-warning-exchange.ts';
import { Heartbeats } from './heartbeats.ts';
import { IncomingLinks } from './incoming-links.ts';
import { MemberConnection, type MemberConnectionDeps } from './member-connection.ts';
import { MessageIo } from './message-io.ts';
import { type Link, OutgoingLinks } from './outgoing-links.ts';
import { PeerHandlers } from './peer-handlers.ts';
import type { PeerProtocols } from './peer-protocols.ts';
import {
  PendingRequest,
  type RequestBody,
  type OnReply,
  type NoReplyReason,
  type PeerReply,
  type PeerRequest,
} from './peer-request.ts';
import type { RingView } from '../membership/ring-view.ts';
import type { InboundConnections } from './inbound-connections.ts';
import { RouteFinder } from './route-finder.ts';
import { TunnelHost } from './tunnel-host.ts';
import { memberActorIdOf, unknownPeerHandler } from './unknown-peers.ts';

/** Maximum number of requests to one peer that await a reply. */
const MAX_WAITING = 16_384;

export interface PeersPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
}

export interface PeersDeps {
  readonly ring: RingView;
  readonly stamps: HybridTimestampSource;
  readonly detector: PeerSilenceDetector;
  readonly deadlines: Deadlines;
  readonly identity: PeerIdentity;
  /** See `RingOptions.usesRelays`. */
  usesRelays(): boolean;
}

export class Peers {
  readonly handlers: PeerHandlers = new PeerHandlers();
  readonly #ports: PeersPorts;
  readonly #deps: PeersDeps;
  readonly #io: MessageIo;
  readonly #outgoing: OutgoingLinks;
  readonly #links: ReadonlyMap<number, Link>;
  readonly #heartbeats: Heartbeats;
  readonly #incoming: IncomingLinks;
  readonly #connectionDeps: MemberConnectionDeps;
  /** See `AnswerDiversions.active`. */
  readonly #diverted: ReadonlyMap<Connection, Connection>;
  readonly #mergers = new Map<Connection, AnswerMerger>();
  readonly #routes: RouteFinder;
  readonly inbound: InboundConnections;
  readonly busy: StallWarningTracker;
  readonly stallWarnings: EventLoopStallWarningExchange;
  readonly protocols: PeerProtocols;
  /** See `OutgoingLinks.incompatible`. */
  readonly incompatible: ReadonlyMap<number, number>;
  /** The connections with messages queued since `cork`, which `uncork` writes out. */
  readonly #corked: Connection[] = [];
  #isCorked = false;
  #lastId = 0;

  constructor(ports: PeersPorts, deps: PeersDeps) {
    this.#ports = ports;
    this.#deps = deps;
    this.busy = deps.detector.busy;
    const { clock, random, transport } = ports;
    const { detector, identity, ring, stamps } = deps;
    const { busy, handlers } = this;
    const stallWarnings = new EventLoopStallWarningExchange({ clock, ring, stamps, peers: this, busy });
    const io = new MessageIo(stallWarnings, (link) => diversions.onBacklog(link));
    const tunnels = this.#makeTunnelHost();
    const outgoing = new OutgoingLinks({
      clock,
      random,
      transport,
      ring,
      detector,
      handlers,
      tunnels,
      handlerOf: (actor, connectionOf) => new MemberConnection(this.#connectionDeps, actor, 'dialled', connectionOf),
      onOpened: (link) => this.#heartbeats.send(link),
      onRemoved: (actor) => {
        this.#incoming.forget(actor);
        this.#routes.forget(actor);
      },
      onTooOld: (actor) => this.inbound.of(actor)?.close(),
    });
    const { links } = outgoing;
    const diversions: AnswerDiversions = new AnswerDiversions({ clock, transport, stamps, links });
    const incoming = new IncomingLinks({ clock, stamps, handlers, io, outgoing, diverted: diversions.active });
    const common = { clock, identity, stamps, detector, handlers };
    const heartbeats = new Heartbeats({ ...common, ring, io, links, incoming: () => incoming.greeted });
    const answers = { diversions, mergers: this.#mergers, receivers: new WeakMap<Connection, MemberConnection>() };
    this.#connectionDeps = { ...common, ...answers, io, stallWarnings, outgoing, incoming, heartbeats, tunnels };
    this.#diverted = diversions.active;
    this.stallWarnings = stallWarnings;
    this.#io = io;
    this.#outgoing = outgoing;
    this.#links = links;
    this.#incoming = incoming;
    this.#heartbeats = heartbeats;
    this.protocols = outgoing.protocols;
    this.incompatible = outgoing.incompatible;
    const isEnabled = (): boolean => deps.usesRelays();
    this.#routes = new RouteFinder({ clock, self: ring.actor, busy, outgoing, tunnels, peers: this, isEnabled });
    this.inbound = incoming.inbound;
    handlers.onRound(() => diversions.round());
    ring.onChange(() => this.#outgoing.sync());
  }

  begin(): void {
    this.#ports.transport.listen((connection) => this.#accept(connection));
    this.#outgoing.sync();
    this.#heartbeats.schedule();
  }

  /** Whether this node's own failure detector considers the peer down, regardless of gossip. */
  isDown(actor: number): boolean {
    return this.#deps.detector.isDown(actor, this.#ports.clock.monotonicMs());
  }

  isConnected(actor: number): boolean {
    return this.#links.get(actor)?.isOpen === true;
  }

  /** The time since this node replaced its connection to the peer by choice. Infinite if it never has. */
  sinceRedialMs(actor: number): number {
    return this.#ports.clock.monotonicMs() - (this.#links.get(actor)?.redialledMs ?? Number.NEGATIVE_INFINITY);
  }

  /** How long this node's connection to the peer has been closed, or has left a heartbeat unanswered. */
  unansweredMs(actor: number): number {
    return Math.max(this.#ports.clock.monotonicMs() - (this.#links.get(actor)?.askedMs ?? Number.POSITIVE_INFINITY), 0);
  }

  /** Whether every peer is connected and up. */
  areAllUp(nowMs: number): boolean {
    return this.#outgoing.areAllUp(nowMs);
  }

  /** See `MessageIo.trafficBytes`. */
  get trafficBytes(): number {
    return this.#io.trafficBytes;
  }

  links(): readonly PeerLinkStats[] {
    return Array.from(this.#links.values(), ({ actor, isOpen, connection, tunnel, bulk, waiting }) => ({
      actor,
      isOpen,
      queuedBytes: connection?.queuedBytes ?? 0,
      bulkQueuedBytes: bulk?.queuedBytes ?? 0,
      waiting: waiting.size,
      ...(tunnel?.isRelayed === true && { relay: { via: tunnel.via, isRecovering: this.#routes.isRecovering(actor) } }),
    }));
  }

  /** Sends a request. Resolves to the reply or the reason why there is none, and never rejects. */
  ask(actor: number, ask: RequestBody, deadlineMs: number): Promise<PeerReply | NoReplyReason> {
    return new Promise((resolve) => this.request(actor, ask, deadlineMs, resolve));
  }

  /** Like `ask`, with a callback, which may be called before this returns. */
  request(actor: number, ask: RequestBody, deadlineMs: number, onReply: OnReply): void {
    const link = this.#links.get(actor);
    const remainingMs = Math.floor(deadlineMs - this.#ports.clock.monotonicMs());
    if (remainingMs <= 0) return onReply('timed-out');
    if (link?.connection === undefined || !link.isOpen) return onReply('unreachable');
    if (link.waiting.size >= MAX_WAITING) return onReply('unreachable');
    const id = this.#nextId();
    const request = { ...ask, id, remainingMs, stamp: this.#deps.stamps.last } as PeerRequest;
    const waiting = new PendingRequest(link.waiting, id, this.#deps.deadlines, onReply);
    link.waiting.set(id, waiting);
    link.isWanted = true;
    this.#deps.deadlines.set(waiting, deadlineMs);
    if (!this.#io.send(link.connection, request, false, link)) waiting.resolve('unreachable');
  }

  /** Sends a one-way message, which may be lost. Returns false if it was not sent. */
  send(actor: number, message: PeerMessage): boolean {
    const link = this.#links.get(actor);
    if (link?.isOpen !== true) return false;
    link.isWanted = true;
    return this.#sendNow(link.connection, message, link);
  }

  /** Like `send`, but the message may stay queued until the next one to the same peer. */
  sendDeferred(actor: number, message: PeerMessage): boolean {
    const link = this.#links.get(actor);
    if (link?.connection === undefined || !link.isOpen) return false;
    link.isWanted = true;
    return this.#io.send(link.connection, message, true, link);
  }

  /** Until `uncork`, `send` and `sendBack` only queue their messages, so that each connection takes one write. */
  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    const corked = this.#corked;
    for (let connection = corked.shift(); connection !== undefined; connection = corked.shift()) connection.push?.();
  }

  /** See `OutgoingLinks.connectBulk`. */
  connectBulk(actor: number, closed: () => void): Connection | undefined {
    return this.#outgoing.connectBulk(actor, closed);
  }

  /** The open connections on which messages go to the peer: that of this node's link, and that of `sendBack`. */
  connectionsTo(actor: number): Connection[] {
    const link = this.#links.get(actor);
    if (link === undefined) return [];
    const both = new Set([link.isOpen ? link.connection : undefined, this.answerConnectionTo(actor)]);
    return [...both].filter((one) => one !== undefined);
  }

  /** Whether this node's link and the peer's use the same connection. */
  sharesConnection(actor: number): boolean {
    const link = this.#links.get(actor);
    return link?.isOpen === true && link.connection === link.peersConnection;
  }

  /** Whether the peer has a role, such as storing users. Returns false while there is no connection to it. */
  hasFeature(actor: number, feature: string): boolean {
    return this.#links.get(actor)?.connection?.peer?.features.includes(feature) === true;
  }

  /**
   * Sends a gossip message. Heartbeats are sent to peers with recent traffic, but unlike `send`, this method does not
   * count as such traffic.
   */
  gossip(actor: number, body: Uint8Array, wantsAnswer: boolean): void {
    const link = this.#links.get(actor);
    if (link?.connection === undefined || !link.isOpen) return;
    this.#sendNow(link.connection, { kind: 'gossip', stamp: this.#deps.stamps.last, body });
    if (wantsAnswer) this.#deps.detector.recordRequest(actor, this.#ports.clock.monotonicMs());
  }

  /** Probes the peer, so that `isDown` is current within a second. */
  check(actor: number): void {
    const link = this.#links.get(actor);
    if (link !== undefined) link.isWanted = true;
  }

  /** The connection on which the peer last sent appends or commands, or its side connection during a diversion. */
  answerConnectionTo(actor: number): Connection | undefined {
    const connection = this.inbound.of(actor);
    return connection && (this.#diverted.get(connection) ?? connection);
  }

  /** Closes the peers' links, so that they begin new replication streams. No further message of theirs is delivered. */
  closeInbound(): void {
    const shared = [...this.#links.values()].filter(
      ({ actor, connection }) => connection && (connection === this.inbound.of(actor) || this.#mergers.has(connection)),
    );
    for (const merger of this.#mergers.values()) merger.close();
    this.inbound.closeAll();
    // This node's links end with the connections that they share. Nothing has failed, so they need no backoff.
    for (const link of shared) this.#outgoing.redial(link);
  }

  /** Like `send`, for an answer to the peer's appends or commands. */
  sendBack(actor: number, message: PeerMessage): boolean {
    return this.#sendNow(this.answerConnectionTo(actor), message);
  }

  get isClosed(): boolean {
    return this.#outgoing.isClosed;
  }

  close(): void {
    this.#heartbeats.close();
    this.#routes.close();
    this.#outgoing.close();
  }

  #sendNow(connection: Connection | undefined, message: PeerMessage, link?: Link): boolean {
    if (connection === undefined) return false;
    const isSent = this.#io.send(connection, message, true, link);
    if (this.#isCorked) this.#corked.push(connection);
    else connection.push?.();
    return isSent;
  }

  #accept(connection: Connection): ConnectionHandler {
    const { ring, stamps } = this.#deps;
    const from = memberActorIdOf(ring.topology, connection.peer);
    if (from !== undefined) return new MemberConnection(this.#connectionDeps, from, 'accepted', () => connection);
    const send = (message: PeerMessage): void => void this.#io.send(connection, message);
    return unknownPeerHandler(connection, { ring, stamps, handlers: this.handlers }, send);
  }

  #makeTunnelHost(): TunnelHost {
    const { clock, random, transport } = this.#ports;
    const { identity, ring } = this.#deps;
    return new TunnelHost({
      clock,
      random: random.fork('tunnels'),
      transport,
      ring,
      identity,
      isNeighbour: (actor) => this.#routes.isNeighbour(actor),
      accept: (connection) => this.#accept(connection),
    });
  }

  #nextId(): number {
    this.#lastId = this.#lastId === 0xffffffff ? 1 : this.#lastId + 1;
    return this.#lastId;
  }
}

export interface PeerLinkStats {
  readonly actor: number;
  readonly isOpen: boolean;
  readonly queuedBytes: number;
  readonly bulkQueuedBytes: number;
  /** Requests that have no reply yet. */
  readonly waiting: number;
  /** Present while the members `via` relay the connection. With `isRecovering`, the direct link is on probation. */
  readonly relay?: { readonly via: readonly number[]; readonly isRecovering: boolean };
}
