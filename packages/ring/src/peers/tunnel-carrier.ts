/**
 * One end of a transport connection that carries a tunnel (`tunnel.ts`), either through relays or directly. It decodes
 * the frames, answers pings, and measures the round trip to the other end.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { CloseReason, Connection, ConnectionHandler } from '@torc/base/ports/transport';
import { decodeMessage, encodedMessageBytes, encodeMessageInto } from '@torc/wire/peer/codec';
import type { OpenTunnelMessage, TunnelFrame } from '@torc/wire/peer/tunnel-messages';
import { tryDecode } from './receive-message.ts';

/** Maximum body of a frame. A relay forwards a large message piece by piece, so it needs no long turn. */
export const PIECE_BYTES: number = 128 * 1024;

const NO_BYTES = new Uint8Array(0);

/** A ping spans several packets, so that it fails on a link that drops only full ones. */
const PING_PADDING = new Uint8Array(4096);

/** The encoding buffer. It can be reused at once, because sending copies. */
const OUT = new Uint8Array(PIECE_BYTES + 64);

export function tunnelFrame(type: TunnelFrame['type'], count = 0, body: Uint8Array = NO_BYTES): TunnelFrame {
  return { kind: 'tunnel', stamp: 0, type, count, body };
}

export interface CarrierListener {
  /** Called on the opening side with the other end's answer. Returns false to reject it. */
  onAnswer?(answer: OpenTunnelMessage): boolean;
  /** Receives all frames except pings and pongs. The body is valid only during the call. */
  onFrame?(frame: TunnelFrame): void;
  /** Receives the messages that follow a `move` frame. */
  onMessage?(bytes: Uint8Array, start: number, end: number): void;
  onDrained?(): void;
  onClosed?(reason: CloseReason): void;
}

export class TunnelCarrier implements ConnectionHandler {
  readonly connection: Connection;
  listener: CarrierListener = {};
  isClosed = false;
  /** The number of pings that the other end has answered. */
  pongs = 0;
  readonly #clock: Clock;
  #hasMoved = false;
  #pingsDue = 0;
  #pingedMs: number | undefined;
  #roundTripMs = 0;

  constructor(clock: Clock, connect: (handler: ConnectionHandler) => Connection) {
    this.#clock = clock;
    this.connection = connect(this);
  }

  /** Returns false if the connection refused the message. */
  send(message: TunnelFrame | OpenTunnelMessage, isHeld = false): boolean {
    const into = message.kind === 'tunnel' ? OUT : new Uint8Array(encodedMessageBytes(message));
    return this.connection.send(into, 0, encodeMessageInto(message, into, 0), isHeld) !== 'refused';
  }

  /** Makes `count` round trips, one after another. Does nothing while a ping is unanswered. */
  ping(count = 1): void {
    if (this.#pingedMs !== undefined) return;
    this.#pingsDue = count - 1;
    this.#pingedMs = this.#clock.monotonicMs();
    this.send(tunnelFrame('ping', 0, PING_PADDING));
  }

  /** The age of the unanswered ping, or 0 if there is none. */
  unansweredMs(nowMs: number): number {
    return nowMs - (this.#pingedMs ?? nowMs);
  }

  /** The last round-trip time, or the age of the unanswered ping if that is longer. */
  latencyMs(nowMs: number): number {
    return Math.max(this.#roundTripMs, this.unansweredMs(nowMs));
  }

  close(): void {
    this.isClosed = true;
    this.connection.close();
  }

  opened(): void {}

  received(bytes: Uint8Array, start: number, end: number): void {
    if (this.#hasMoved) return this.listener.onMessage?.(bytes, start, end);
    const message = tryDecode(() => decodeMessage(bytes, start, end));
    if (message?.kind === 'tunnel') this.#onFrame(message);
    else if (message?.kind !== 'open-tunnel' || this.listener.onAnswer?.(message) !== true) this.close();
  }

  drained(): void {
    this.listener.onDrained?.();
  }

  closed(reason: CloseReason): void {
    this.isClosed = true;
    this.listener.onClosed?.(reason);
  }

  #onFrame(frame: TunnelFrame): void {
    if (frame.type === 'ping') return void this.send(tunnelFrame('pong'));
    if (frame.type === 'pong') return this.#onPong();
    if (frame.type === 'move') this.#hasMoved = true;
    this.listener.onFrame?.(frame);
  }

  #onPong(): void {
    if (this.#pingedMs === undefined) return;
    this.#roundTripMs = this.#clock.monotonicMs() - this.#pingedMs;
    this.#pingedMs = undefined;
    this.pongs += 1;
    if (this.#pingsDue > 0) this.ping(this.#pingsDue);
  }
}
