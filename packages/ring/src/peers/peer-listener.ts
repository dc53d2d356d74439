/** Handles the connections that peers open to this node: delivers their messages, and serves their requests. */
import type { Clock } from '@torc/base/ports/clock';
import type { Connection, ConnectionHandler } from '@torc/base/ports/transport';
import { protocolOf } from '@torc/base/protocol';
import type { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import { runInBackground } from '@torc/storage/background-errors';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { PeerHandlers } from './peer-handlers.ts';
import type { ReplyBody, PeerRequest } from './peer-request.ts';
import type { RingView } from '../membership/ring-view.ts';
import { InboundConnections } from './inbound-connections.ts';
import { memberActorIdOf, unknownPeerHandler } from './unknown-peers.ts';
import type { Heartbeats } from './heartbeats.ts';
import type { MessageIo } from './message-io.ts';
import type { OutgoingLinks } from './outgoing-links.ts';
import type { TunnelHost } from './tunnel-host.ts';

/** Maximum number of one peer's requests that are in progress on this node. */
const MAX_SERVED = 4096;

export interface PeerListenerDeps {
  readonly clock: Clock;
  readonly ring: RingView;
  readonly stamps: HybridTimestampSource;
  readonly detector: PeerSilenceDetector;
  readonly handlers: PeerHandlers;
  readonly io: MessageIo;
  readonly outgoing: OutgoingLinks;
  readonly heartbeats: Heartbeats;
  readonly tunnels: TunnelHost;
}

export class PeerListener {
  readonly inbound: InboundConnections = new InboundConnections((actor) => this.#deps.handlers.emit('left', actor));
  readonly #deps: PeerListenerDeps;
  /** The incoming connections that carry published messages. */
  readonly #publishing = new InboundConnections((actor) => this.#deps.handlers.emit('publisher-left', actor));
  /** The number of each peer's requests that are in progress here. */
  readonly #served = new Map<number, number>();
  /** For each peer, the connection on which this node last accepted that peer's startup handshake (`greet`). */
  readonly #greeted = new Map<number, Connection>();

  constructor(deps: PeerListenerDeps) {
    this.#deps = deps;
  }

  accept(connection: Connection): ConnectionHandler {
    const { ring, io, outgoing, heartbeats } = this.#deps;
    const from = memberActorIdOf(ring.topology, connection.peer);
    if (from === undefined)
      return unknownPeerHandler(connection, this.#deps, (reply) => void io.send(connection, reply));
    const protocol = protocolOf(connection.peer?.features ?? []);
    /** Set once the connection has turned out to carry a tunnel. */
    let carrier: ConnectionHandler | undefined;
    return {
      opened: () => {
        if (outgoing.admit(from, connection)) outgoing.dialBack(from);
        else connection.close();
      },
      received: (bytes, start, end) => {
        // Ignore the message and close the connection if the sender has no link. That happens only if the sender
        // or this node has been removed from the cluster. A member that is too old is treated alike.
        const isWelcome = outgoing.links.has(from) && protocol >= outgoing.minProtocol;
        if (carrier !== undefined && isWelcome) return carrier.received(bytes, start, end);
        const message = isWelcome ? io.decode(bytes, start, end) : undefined;
        if (message === undefined) {
          connection.close();
          return;
        }
        if (message.kind === 'open-tunnel') {
          carrier = this.#deps.tunnels.take(from, connection, message);
          if (carrier === undefined) connection.close();
          return;
        }
        this.#deps.detector.recordMessage(from, this.#deps.clock.monotonicMs());
        if (message.kind === 'beat') heartbeats.answer(connection);
        const { kind } = message;
        if (kind === 'lead' || kind === 'run' || kind === 'subscribe-keys') this.inbound.track(from, connection);
        else if (kind === 'publish') this.#publishing.track(from, connection);
        if ('remainingMs' in message) this.#serve(from, connection, message);
        else if (!this.#deps.handlers.deliver(from, message)) connection.close();
      },
      drained: () => carrier?.drained(),
      closed: (reason) => {
        carrier?.closed(reason);
        this.inbound.onClosed(connection);
        this.#publishing.onClosed(connection);
      },
    };
  }

  /** The connection on which each peer last greeted this node. It may have closed since. */
  get greeted(): Iterable<Connection> {
    return this.#greeted.values();
  }

  /** Closes the connections of a member that has been removed. */
  forget(actor: number): void {
    this.#greeted.delete(actor);
    this.inbound.of(actor)?.close();
    this.#publishing.of(actor)?.close();
  }

  #serve(from: number, connection: Connection, request: PeerRequest): void {
    const underWay = (): number => this.#served.get(from) ?? 0;
    if (underWay() >= MAX_SERVED) {
      const text = 'too many requests from this peer are in progress';
      return this.#answer(connection, request, { kind: 'refused', code: 'too-busy', text });
    }
    const { clock } = this.#deps;
    const deadlineMs = clock.monotonicMs() + request.remainingMs;
    this.#served.set(from, underWay() + 1);
    const answer = (reply: ReplyBody): void => {
      this.#served.set(from, underWay() - 1);
      if (reply.kind === 'greeted' && reply.knows === undefined) this.#accepted(from, connection);
      this.#answer(connection, request, reply);
    };
    void runInBackground(clock, this.#deps.handlers.serve(from, request, deadlineMs).then(answer));
  }

  /**
   * Records the connection on which a member's startup handshake was accepted, and closes that member's previous
   * connection. An earlier process of the same member may still be running on the previous connection. Closing it
   * forces that process to repeat the handshake, from which it learns that a newer process has replaced it.
   */
  #accepted(actor: number, connection: Connection): void {
    const before = this.#greeted.get(actor);
    this.#greeted.set(actor, connection);
    if (before !== connection) before?.close();
  }

  #answer(connection: Connection, request: PeerRequest, answer: ReplyBody): void {
    if (this.#deps.outgoing.isClosed) return;
    const { stamps } = this.#deps;
    // Reply to a peer's startup greeting with the highest timestamp seen, even if it was too far ahead for this node's
    // clock to adopt. The peer may have issued that timestamp and then lost its disk, and must not issue it again.
    const head = { id: request.id, stamp: answer.kind === 'greeted' ? stamps.highest : stamps.last };
    if (this.#deps.io.send(connection, { ...answer, ...head })) return;
    // The reply could not be sent. Close the connection instead of sending a rejection: a rejection guarantees that
    // nothing was done, and this request may have had an effect.
    if (request.kind === 'change-replicas') return connection.close();
    this.#deps.io.send(connection, {
      kind: 'refused',
      code: 'too-busy',
      text: 'the reply exceeds the message size limit or does not fit in the send queue',
      ...head,
    });
  }
}
