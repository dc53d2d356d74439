/**
 * Dispatches peer messages and connection events. Each component of a ring member registers its own handlers when it is
 * constructed, before `Peers.begin` opens the first connection.
 */
import { assert } from '@torc/base/assert';
import type { PeerMessage } from '@torc/wire/peer/messages';
import { type ReplyBody, type PeerReply, type PeerRequest, refusalReply } from './peer-request.ts';

/** A message that is neither a request nor a reply. */
type OneWayMessage = Exclude<PeerMessage, PeerRequest | PeerReply>;

/** Serves one kind of peer request. The returned promise may reject only when the node is shutting down. */
type RequestHandler<R> = (from: number, request: R, deadlineMs: number) => ReplyBody | Promise<ReplyBody>;

/**
 * Handles one kind of one-way peer message. It returns false to close the connection, for example if the message is
 * malformed.
 */
type MessageHandler<M> = (from: number, message: M) => boolean | void;

/**
 * - `reached`: this node's link to the peer has opened.
 * - `lost`: the connection of that link has closed.
 * - `left`: the connection on which the peer sent appends and commands has closed. If it was shared, so has
 *   this node's link.
 * - `publisher-left`: the connection on which the peer sent published messages has closed or was replaced.
 */
type ConnectionEvent = 'reached' | 'lost' | 'left' | 'publisher-left';

export class PeerHandlers {
  readonly #requests = new Map<string, RequestHandler<PeerRequest>>();
  readonly #messages = new Map<string, MessageHandler<PeerMessage>>();
  readonly #events: Record<ConnectionEvent, ((peer: number) => void)[]> = {
    reached: [],
    lost: [],
    left: [],
    'publisher-left': [],
  };
  readonly #rounds: (() => void)[] = [];

  onRequest<K extends PeerRequest['kind']>(kind: K, handler: RequestHandler<Extract<PeerRequest, { kind: K }>>): void {
    assert(!this.#requests.has(kind), 'each kind of request must have only one handler');
    this.#requests.set(kind, handler as RequestHandler<PeerRequest>);
  }

  onMessage<K extends OneWayMessage['kind']>(
    kind: K,
    handler: MessageHandler<Extract<OneWayMessage, { kind: K }>>,
  ): void {
    assert(!this.#messages.has(kind), 'each kind of message must have only one handler');
    this.#messages.set(kind, handler as MessageHandler<PeerMessage>);
  }

  /** Listeners run in the order of their registration. */
  on(event: ConnectionEvent, listener: (peer: number) => void): void {
    this.#events[event].push(listener);
  }

  /** Registers a listener that runs once in each round of gossip. */
  onRound(listener: () => void): void {
    this.#rounds.push(listener);
  }

  serve(from: number, request: PeerRequest, deadlineMs: number): Promise<ReplyBody> {
    const answer = this.#requests.get(request.kind)?.(from, request, deadlineMs);
    return Promise.resolve(answer ?? refusalReply('bad-message', `this node does not serve ${request.kind} requests`));
  }

  /** Returns false if the connection must be closed. A message without a handler is ignored. */
  deliver(from: number, message: PeerMessage): boolean {
    return this.#messages.get(message.kind)?.(from, message) !== false;
  }

  emit(event: ConnectionEvent, peer: number): void {
    for (const listener of this.#events[event]) listener(peer);
  }

  round(): void {
    for (const listener of this.#rounds) listener();
  }
}
