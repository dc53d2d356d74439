/** This node's side of the other members' links: it tracks their connections, and serves their requests. */
import type { Clock } from '@torc/base/ports/clock';
import type { Connection } from '@torc/base/ports/transport';
import { runInBackground } from '@torc/storage/background-errors';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { PeerHandlers } from './peer-handlers.ts';
import type { ReplyBody, PeerRequest } from './peer-request.ts';
import { InboundConnections } from './inbound-connections.ts';
import type { MessageIo } from './message-io.ts';
import type { OutgoingLinks } from './outgoing-links.ts';

/** Maximum number of one peer's requests that are in progress on this node. */
const MAX_SERVED = 4096;

export interface IncomingLinksDeps {
  readonly clock: Clock;
  readonly stamps: HybridTimestampSource;
  readonly handlers: PeerHandlers;
  readonly io: MessageIo;
  /** See `AnswerDiversions.active`. */
  readonly diverted: ReadonlyMap<Connection, Connection>;
  readonly outgoing: Pick<OutgoingLinks, 'isClosed' | 'onClosed'>;
}

export class IncomingLinks {
  readonly inbound: InboundConnections = new InboundConnections((actor, connection) => {
    // This node's link may share the connection, and must not wait for a dead peer to confirm the close.
    this.#deps.outgoing.onClosed(actor, connection, 'closed');
    this.#deps.handlers.emit('left', actor);
  });
  /** The connections that carry published messages. */
  readonly publishing: InboundConnections = new InboundConnections((actor) =>
    this.#deps.handlers.emit('publisher-left', actor),
  );
  readonly #deps: IncomingLinksDeps;
  /** The number of each peer's requests that are in progress here. */
  readonly #served = new Map<number, number>();
  /** For each peer, the connection on which this node last accepted that peer's startup handshake (`greet`). */
  readonly #greeted = new Map<number, Connection>();

  constructor(deps: IncomingLinksDeps) {
    this.#deps = deps;
  }

  /** The connection on which each peer last greeted this node. It may have closed since. */
  get greeted(): Iterable<Connection> {
    return this.#greeted.values();
  }

  /** Closes the connections of a member that has been removed. */
  forget(actor: number): void {
    this.#greeted.delete(actor);
    this.inbound.of(actor)?.close();
    this.publishing.of(actor)?.close();
  }

  serve(from: number, connection: Connection, request: PeerRequest): void {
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
    if (before === undefined || before === connection) return;
    before.close();
    this.#deps.outgoing.onClosed(actor, before, 'closed');
  }

  #answer(connection: Connection, request: PeerRequest, answer: ReplyBody): void {
    if (this.#deps.outgoing.isClosed) return;
    const { stamps } = this.#deps;
    // Reply to a peer's startup greeting with the highest timestamp seen, even if it was too far ahead for this node's
    // clock to adopt. The peer may have issued that timestamp and then lost its disk, and must not issue it again.
    const head = { id: request.id, stamp: answer.kind === 'greeted' ? stamps.highest : stamps.last };
    const carrier = this.#deps.diverted.get(connection) ?? connection;
    if (this.#deps.io.send(carrier, { ...answer, ...head })) return;
    // The reply could not be sent. Close the connection instead of sending a rejection: a rejection guarantees that
    // nothing was done, and this request may have had an effect.
    if (request.kind === 'change-replicas') return connection.close();
    this.#deps.io.send(carrier, {
      kind: 'refused',
      code: 'too-busy',
      text: 'the reply exceeds the message size limit or does not fit in the send queue',
      ...head,
    });
  }
}
