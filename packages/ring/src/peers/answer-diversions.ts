/**
 * Keeps this node's answers to a peer from waiting behind its own link, when both use one connection. While that
 * connection is backed up, the answers are *diverted* to a side connection (`docs/internals/connections.md`).
 *
 * 1. Neither link moves or closes, so a diversion loses nothing, and the layers above do not notice it.
 * 2. Each change of connection is marked on both, from which the peer restores the order (`answer-merger.ts`).
 * 3. The mark precedes the message that would back the connection up, so no earlier answer waits for that message.
 * 4. Once open, the side connection ends together with the shared one, because the peer learns of lost answers only
 *    from the end of its link. If it fails to open, as with a stalled peer, its messages take the shared connection.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Connection, SendResult, Transport } from '@torc/base/ports/transport';
import { encodedMessageBytes, encodeMessageInto } from '@torc/wire/peer/codec';
import type { DiversionMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import { BACKLOG_BYTES } from './message-io.ts';
import type { Link } from './outgoing-links.ts';

/** A link is probed in a round if it has sent this much since its last probe. */
const PROBE_AFTER_BYTES: number = 64 * 1024;

/** The answers return once the shared connection has not been backed up for this long. */
const RETURN_AFTER_MS = 10_000;

/** The pause after a side connection has failed to open. */
const REDIAL_AFTER_MS = 10_000;

export interface AnswerDiversionsDeps {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly stamps: Pick<HybridTimestampSource, 'last'>;
  readonly links: ReadonlyMap<number, Link>;
}

interface Side {
  readonly number: number;
  connection: Connection | undefined;
  isOpen: boolean;
  /** How often the answers have changed their connection. */
  moves: number;
  failedMs: number;
  backedUpMs: number;
}

/** All collections are keyed by the shared connection. */
export class AnswerDiversions {
  /** The side connections that carry the answers at present. */
  readonly active: Map<Connection, Connection> = new Map();
  readonly #deps: AnswerDiversionsDeps;
  /** A side connection stays open between diversions. */
  readonly #sides = new Map<Connection, Side>();
  readonly #awaitingEcho = new WeakSet<Connection>();
  #lastNumber = 0;

  constructor(deps: AnswerDiversionsDeps) {
    this.#deps = deps;
  }

  /** Starts or prolongs a diversion, if the link's connection is shared. */
  onBacklog({ address, connection: shared, peersConnection }: Link): void {
    if (shared === undefined || shared !== peersConnection) return;
    const side = this.#sides.get(shared) ?? this.#addSide(shared);
    const nowMs = this.#deps.clock.monotonicMs();
    side.backedUpMs = nowMs;
    if (this.active.has(shared) || nowMs - side.failedMs < REDIAL_AFTER_MS) return;
    const carrier = side.connection ?? this.#dial(shared, side, address);
    this.active.set(shared, carrier);
    side.moves += 1;
    this.#send(shared, 'leave', side);
    this.#send(carrier, 'begin', side);
  }

  /** A backlog in the buffers of the kernels or the network does not show in the send queue, but delays a probe. */
  round(): void {
    for (const link of this.#deps.links.values()) {
      const shared = link.connection;
      if (shared === undefined || shared !== link.peersConnection) continue;
      if (this.#awaitingEcho.has(shared)) this.onBacklog(link);
      else if (link.unprobedBytes >= PROBE_AFTER_BYTES) {
        link.unprobedBytes = 0;
        this.#awaitingEcho.add(shared);
        this.#send(shared, 'probe');
      } else this.#returnIfCalm(shared);
    }
  }

  onProbe(shared: Connection): void {
    this.#send(this.active.get(shared) ?? shared, 'echo');
  }

  onEcho(shared: Connection): void {
    this.#awaitingEcho.delete(shared);
    this.#returnIfCalm(shared);
  }

  onClosed(shared: Connection): void {
    this.#sides.get(shared)?.connection?.close();
    this.#sides.delete(shared);
    this.active.delete(shared);
  }

  #returnIfCalm(shared: Connection): void {
    const side = this.#sides.get(shared);
    if (side?.connection === undefined || !side.isOpen || !this.active.has(shared)) return;
    if (this.#deps.clock.monotonicMs() - side.backedUpMs < RETURN_AFTER_MS) return;
    // The peer holds the shared connection's messages back until it has read the last diverted answer.
    if (side.connection.queuedBytes < BACKLOG_BYTES) this.#return(shared, side.connection, side);
  }

  #return(shared: Connection, carrier: Connection, side: Side): void {
    side.moves += 1;
    this.active.delete(shared);
    this.#send(carrier, 'end', side);
    this.#send(shared, 'return', side);
  }

  #addSide(shared: Connection): Side {
    this.#lastNumber += 1;
    const never = Number.NEGATIVE_INFINITY;
    const closed = { connection: undefined, isOpen: false };
    const side: Side = { number: this.#lastNumber, ...closed, moves: 0, failedMs: never, backedUpMs: never };
    this.#sides.set(shared, side);
    return side;
  }

  #dial(shared: Connection, side: Side, address: string): Connection {
    const { transport } = this.#deps;
    const waiting = new WaitingAnswers(shared, transport.limits.queueBytes);
    const dialled: Connection = transport.connect(address, 'urgent', {
      opened: () => {
        const { peer } = dialled;
        if (peer?.node !== shared.peer?.node || peer?.boot !== shared.peer?.boot) return dialled.close();
        side.isOpen = true;
        this.active.set(shared, dialled);
        waiting.sendOn(dialled);
      },
      received: () => dialled.close(),
      drained: () => {},
      closed: () => {
        if (side.isOpen) return shared.close();
        side.connection = undefined;
        side.failedMs = this.#deps.clock.monotonicMs();
        waiting.sendOn(shared);
        this.#return(shared, shared, side);
      },
    });
    side.connection = dialled;
    return waiting;
  }

  #send(connection: Connection, step: DiversionMessage['step'], side?: Side): void {
    const mark = { side: side?.number ?? 0, move: side?.moves ?? 0 };
    const message: DiversionMessage = { kind: 'divert', stamp: this.#deps.stamps.last, step, ...mark };
    // The shared encoding buffer may hold the append that causes the diversion.
    const bytes = new Uint8Array(encodedMessageBytes(message));
    encodeMessageInto(message, bytes, 0);
    // Without this message, the peer would wait forever.
    if (connection.send(bytes, 0, bytes.length) === 'refused') connection.close();
  }
}

/** Stands in for a side connection while it is dialled, because a failed dial would discard its queue. */
class WaitingAnswers implements Connection {
  readonly kind = 'urgent';
  readonly peer = undefined;
  queuedBytes = 0;
  readonly #shared: Connection;
  readonly #maxBytes: number;
  readonly #messages: Uint8Array[] = [];

  constructor(shared: Connection, maxBytes: number) {
    this.#shared = shared;
    this.#maxBytes = maxBytes;
  }

  send(bytes: Uint8Array, start: number, end: number): SendResult {
    if (this.queuedBytes + end - start > this.#maxBytes) return 'refused';
    this.#messages.push(new Uint8Array(bytes.subarray(start, end)));
    this.queuedBytes += end - start;
    return 'sent';
  }

  sendOn(connection: Connection): void {
    for (const bytes of this.#messages.splice(0)) {
      if (connection.send(bytes, 0, bytes.length) === 'refused') return connection.close();
    }
  }

  close(): void {
    this.#shared.close();
  }
}
