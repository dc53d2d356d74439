/**
 * Receives the messages of one connection with a member, whichever side has opened it. The connection may carry this
 * node's link, the member's link, both, published messages, diverted answers, or a tunnel.
 *
 * 1. The first message of a link is a heartbeat. That is how the other side learns which connection the link uses.
 * 2. A request is answered on the connection on which it arrived, or on its side connection. A diverted answer is
 *    handled as if it had arrived on the shared connection.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { CloseReason, Connection, ConnectionHandler, PeerIdentity } from '@torc/base/ports/transport';
import { protocolOf } from '@torc/base/protocol';
import type { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import type { DiversionMessage, PeerMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { AnswerDiversions } from './answer-diversions.ts';
import { AnswerMerger } from './answer-merger.ts';
import type { Heartbeats } from './heartbeats.ts';
import type { IncomingLinks } from './incoming-links.ts';
import { type MessageIo, MIN_ANNOUNCED_BYTES, type StallWarnings } from './message-io.ts';
import { FIRST_BACKOFF_MS, type Link, type OutgoingLinks, recordProgress } from './outgoing-links.ts';
import type { PeerHandlers } from './peer-handlers.ts';
import type { PeerReply } from './peer-request.ts';
import { receiveMessage } from './receive-message.ts';
import { Tunnel } from './tunnel.ts';
import type { TunnelHost } from './tunnel-host.ts';

export interface MemberConnectionDeps {
  readonly clock: Clock;
  readonly stamps: HybridTimestampSource;
  readonly detector: PeerSilenceDetector;
  readonly stallWarnings: StallWarnings;
  readonly handlers: PeerHandlers;
  readonly io: MessageIo;
  readonly outgoing: OutgoingLinks;
  readonly incoming: IncomingLinks;
  readonly heartbeats: Heartbeats;
  readonly tunnels: TunnelHost;
  readonly diversions: AnswerDiversions;
  /** The mergers of the open shared connections whose answers the peer has ever diverted. */
  readonly mergers: Map<Connection, AnswerMerger>;
  /** Lets a side connection find the handler of its shared connection. */
  readonly receivers: WeakMap<Connection, MemberConnection>;
}

export class MemberConnection implements ConnectionHandler {
  readonly #deps: MemberConnectionDeps;
  readonly #actor: number;
  readonly #origin: 'dialled' | 'accepted';
  readonly #connectionOf: () => Connection;
  /** Set by `opened`, which precedes every message. */
  #connection!: Connection;
  #protocol = 0;
  #carriesPeersLink = false;
  /** Whether `incoming.inbound` knows this connection. It forgets one only by closing it. */
  #isTracked = false;
  /** Set once the connection has turned out to carry a tunnel. */
  #carrier: ConnectionHandler | undefined;
  /** Set on both the shared connection and its side connection, from the peer's first diversion on. */
  #merger: AnswerMerger | undefined;
  #source: 'shared' | 'side' = 'shared';

  constructor(
    deps: MemberConnectionDeps,
    actor: number,
    origin: 'dialled' | 'accepted',
    connectionOf: () => Connection,
  ) {
    this.#deps = deps;
    this.#actor = actor;
    this.#origin = origin;
    this.#connectionOf = connectionOf;
  }

  opened(): void {
    const { outgoing } = this.#deps;
    const connection = (this.#connection = this.#connectionOf());
    this.#protocol = protocolOf(connection.peer?.features ?? []);
    this.#deps.receivers.set(connection, this);
    if (this.#origin === 'dialled') outgoing.onDialled(this.#actor, connection);
    else if (outgoing.admit(this.#actor, connection)) outgoing.dialBack(this.#actor);
    else connection.close();
  }

  received(bytes: Uint8Array, start: number, end: number): void {
    this.#deps.io.trafficBytes += end - start;
    if (this.#merger !== undefined) this.#merger.receive(this.#source, bytes, start, end);
    else if (!this.#handle(bytes, start, end)) this.#connection.close();
  }

  /** Returns false if the connection must be closed. */
  #handle(bytes: Uint8Array, start: number, end: number): boolean {
    const { clock, detector, handlers, incoming, outgoing, stamps } = this.#deps;
    const actor = this.#actor;
    const connection = this.#connection;
    const link = outgoing.links.get(actor);
    // There is no link if the sender or this node has been removed from the ring.
    if (link === undefined || this.#protocol < outgoing.minProtocol) return false;
    if (this.#carrier !== undefined) {
      this.#carrier.received(bytes, start, end);
      return true;
    }
    // A link that has given up its connection must get no more answers from the side connection.
    if (this.#merger !== undefined && link.connection !== connection) return false;
    if (end - start >= MIN_ANNOUNCED_BYTES) this.#deps.stallWarnings.announce(end - start);
    const message = receiveMessage(bytes, start, end, stamps);
    if (message === undefined) return false;
    const { kind } = message;
    if (kind === 'open-tunnel') {
      if (this.#origin === 'accepted' && !this.#carriesPeersLink)
        this.#carrier = this.#deps.tunnels.take(actor, connection, message);
      return this.#carrier !== undefined;
    }
    if (kind === 'divert') return this.#onDiversion(link, message);
    const nowMs = clock.monotonicMs();
    detector.recordMessage(actor, nowMs);
    if (kind === 'beat') this.#onHeartbeat(link);
    if (link.connection === connection) {
      // Reset the backoff here, not on open, or a peer that accepts and then closes would be retried without a pause.
      link.backoffMs = FIRST_BACKOFF_MS;
      // A peer that receives nothing keeps sending these. Any other message may be what an answer is queued behind.
      if (kind !== 'beat' && kind !== 'gossip' && kind !== 'changed-keys' && kind !== 'busy') {
        link.askedMs = Number.POSITIVE_INFINITY;
        link.answeredMs = nowMs;
        if (kind === 'beat-answer' && message.isProgress) recordProgress(link, nowMs);
        else if (kind === 'beat-answer') link.beatsAnswered = Math.min(link.beatsAnswered + 1, link.beatsSent);
      }
    }
    if (!this.#isTracked) this.#track(kind);
    if ('remainingMs' in message) incoming.serve(actor, connection, message);
    else if ('id' in message) this.#onReply(link, message);
    else return handlers.deliver(actor, message);
    return true;
  }

  drained(): void {
    this.#carrier?.drained();
  }

  closed(reason: CloseReason, refusedPeer?: PeerIdentity): void {
    const { incoming, outgoing } = this.#deps;
    const connection = this.#connectionOf();
    this.#carrier?.closed(reason);
    this.#merger?.close();
    this.#deps.mergers.delete(connection);
    this.#deps.diversions.onClosed(connection);
    outgoing.onClosed(this.#actor, connection, reason, refusedPeer);
    incoming.inbound.onClosed(connection);
    incoming.publishing.onClosed(connection);
  }

  #onDiversion(link: Link, message: DiversionMessage): boolean {
    const { diversions, receivers } = this.#deps;
    const connection = this.#connection;
    if (message.step === 'probe') diversions.onProbe(connection);
    else if (message.step === 'echo') diversions.onEcho(connection);
    else if (link.connection === connection) this.#ensureMerger().onMark(message);
    else {
      const shared = link.isOpen && link.connection !== undefined ? receivers.get(link.connection) : undefined;
      if (shared === undefined || message.step !== 'begin') return false;
      const merger = shared.#ensureMerger();
      if (!merger.attach(connection)) return false;
      this.#merger = merger;
      this.#source = 'side';
      merger.onMark(message);
    }
    return true;
  }

  #ensureMerger(): AnswerMerger {
    this.#merger ??= new AnswerMerger(this.#connection, (bytes, start, end) => this.#handle(bytes, start, end));
    this.#deps.mergers.set(this.#connection, this.#merger);
    return this.#merger;
  }

  #onHeartbeat(link: Link): void {
    const { heartbeats, outgoing } = this.#deps;
    const connection = this.#connection;
    if (!this.#carriesPeersLink) {
      this.#carriesPeersLink = true;
      if (!(connection instanceof Tunnel)) outgoing.onPeerLink(link, connection);
    }
    heartbeats.answer(connection);
  }

  /** On a connection that carries only this node's link, `lead` and `run` are acknowledgements and results. */
  #track(kind: PeerMessage['kind']): void {
    const { inbound, publishing } = this.#deps.incoming;
    if (this.#origin === 'dialled' && !this.#carriesPeersLink) return;
    if (kind === 'publish') return publishing.track(this.#actor, this.#connection);
    if (kind !== 'lead' && kind !== 'run' && kind !== 'subscribe-keys') return;
    this.#isTracked = true;
    inbound.track(this.#actor, this.#connection);
  }

  /** Request ids are unique only within a process, so a reply counts only on the connection of the link. */
  #onReply(link: Link, reply: PeerReply): void {
    if (link.connection === this.#connection) link.waiting.get(reply.id)?.resolve(reply);
  }
}
