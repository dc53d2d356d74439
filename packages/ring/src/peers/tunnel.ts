/**
 * A connection between two members that other members relay. It keeps the contract of `Connection`, so no protocol can
 * tell it from a direct one.
 *
 * 1. At most a window of frames is unacknowledged, which bounds each relay's queue. Further frames wait at the sender.
 * 2. `moveTo` continues the connection on a direct carrier, and loses no message. Each side ends its frames with `end`,
 *    and holds the messages from the direct carrier until the other side's `end` has arrived.
 * 3. The tunnel closes when a carrier that it still needs closes.
 */
import { concatBytes } from '@torc/base/bytes';
import type {
  CloseReason,
  Connection,
  ConnectionHandler,
  ConnectionKind,
  PeerIdentity,
  SendResult,
  TransportLimits,
} from '@torc/base/ports/transport';
import { encodedMessageBytes } from '@torc/wire/peer/codec';
import type { TunnelFrame } from '@torc/wire/peer/tunnel-messages';
import { PIECE_BYTES, type TunnelCarrier, tunnelFrame } from './tunnel-carrier.ts';

/** Received frames are acknowledged once they add up to this size. */
const ACK_BYTES = 32 * 1024;

/** Maximum size of the unacknowledged frames in each direction. The last frame may exceed it. */
export const TUNNEL_WINDOW_BYTES: number = 4 * 1024 * 1024;

export interface TunnelOptions {
  readonly id: number;
  /** The members between the two ends, starting from the opening one. */
  readonly via: readonly number[];
  readonly carrier: TunnelCarrier;
  readonly limits: TransportLimits;
  /** Called just before the handler's `closed`. */
  readonly onEnded: () => void;
}

export class Tunnel implements Connection {
  readonly id: number;
  readonly via: readonly number[];
  /** The carrier through the relays. */
  readonly relayed: TunnelCarrier;
  peer: PeerIdentity | undefined;
  handler: ConnectionHandler | undefined;
  /** Counts the signs that a large transfer advances: acknowledgements, and pieces of an unfinished message. */
  progress = 0;
  readonly #options: TunnelOptions;
  #direct: TunnelCarrier | undefined;
  #state: 'open' | 'closing' | 'ended' = 'open';
  /** Frames that wait for room in the window. */
  #waiting: TunnelFrame[] = [];
  #waitingBytes = 0;
  #inFlightBytes = 0;
  #owesDrained = false;
  #unacknowledgedBytes = 0;
  /** The message whose pieces are arriving. */
  #partial: Uint8Array | undefined;
  #missingBytes = 0;
  #hasReceivedEnd = false;
  /** Messages from the direct carrier that have overtaken relayed ones. */
  #early: Uint8Array[] = [];
  #earlyBytes = 0;

  constructor(options: TunnelOptions) {
    this.#options = options;
    this.id = options.id;
    this.via = options.via;
    this.relayed = options.carrier;
    this.relayed.listener = {
      onFrame: (frame) => this.#onFrame(frame),
      onClosed: (reason) => {
        if (!this.#hasReceivedEnd || this.#direct === undefined) this.#end(reason);
      },
    };
  }

  get kind(): ConnectionKind {
    return this.relayed.connection.kind;
  }

  get queuedBytes(): number {
    return this.#waitingBytes + this.#outgoing.queuedBytes;
  }

  get partialBytes(): number {
    return this.#outgoing.partialBytes ?? 0;
  }

  get writesOncePerTurn(): boolean {
    return this.#outgoing.writesOncePerTurn === true;
  }

  get isClosed(): boolean {
    return this.#state !== 'open';
  }

  get hasMoved(): boolean {
    return this.#direct !== undefined;
  }

  /** False once the tunnel has moved to a direct carrier, or has closed. */
  get isRelayed(): boolean {
    return this.#direct === undefined && this.#state === 'open';
  }

  send(bytes: Uint8Array, start: number, end: number, isHeld = false): SendResult {
    const { messageBytes, queueBytes, highWaterBytes } = this.#options.limits;
    if (this.#state !== 'open' || end - start > messageBytes) return 'refused';
    if (this.#direct !== undefined) return this.#direct.connection.send(bytes, start, end, isHeld);
    if (this.queuedBytes + end - start > queueBytes) {
      this.#owesDrained = true;
      return 'refused';
    }
    let at = start;
    do {
      const body = bytes.subarray(at, Math.min(at + PIECE_BYTES, end));
      at += body.length;
      this.#enqueue(tunnelFrame('data', end - at, body), isHeld);
    } while (at < end);
    if (this.#waitingBytes < highWaterBytes) return 'sent';
    this.#owesDrained = true;
    return 'slow';
  }

  sendParts(parts: readonly Uint8Array[], isHeld = false): SendResult {
    const direct = this.#direct?.connection;
    if (direct?.sendParts !== undefined) return direct.sendParts(parts, isHeld);
    const whole = concatBytes(parts);
    return this.send(whole, 0, whole.length, isHeld);
  }

  push(isImmediate?: boolean): void {
    this.#outgoing.push?.(isImmediate);
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#sendWaiting(Number.POSITIVE_INFINITY);
    this.relayed.close();
    this.#direct?.close();
  }

  /** Continues on `direct`, which the tunnel then owns. The other side does the same when it gets the `move` frame. */
  moveTo(direct: TunnelCarrier): void {
    if (!this.isRelayed) return direct.close();
    this.#direct = direct;
    direct.listener = {
      onAnswer: () => true,
      onMessage: (bytes, start, end) => this.#onDirectMessage(bytes, start, end),
      onDrained: () => this.handler?.drained(),
      onClosed: (reason) => this.#end(reason),
    };
    direct.send(tunnelFrame('move'));
    this.#enqueue(tunnelFrame('end'), false);
    this.#releaseRelays();
  }

  get #outgoing(): Connection {
    return (this.#direct ?? this.relayed).connection;
  }

  #enqueue(frame: TunnelFrame, isHeld: boolean): void {
    if (this.#waiting.length === 0 && this.#inFlightBytes < TUNNEL_WINDOW_BYTES) return this.#transmit(frame, isHeld);
    this.#waiting.push({ ...frame, body: new Uint8Array(frame.body) });
    this.#waitingBytes += encodedMessageBytes(frame);
  }

  #transmit(frame: TunnelFrame, isHeld: boolean): void {
    this.#inFlightBytes += encodedMessageBytes(frame);
    // No frame may follow a lost one.
    if (!this.relayed.send(frame, isHeld)) this.relayed.close();
  }

  #sendWaiting(windowBytes: number): void {
    let sent = 0;
    for (const frame of this.#waiting) {
      if (this.#inFlightBytes >= windowBytes) break;
      this.#transmit(frame, false);
      this.#waitingBytes -= encodedMessageBytes(frame);
      sent += 1;
    }
    this.#waiting.splice(0, sent);
  }

  #onFrame(frame: TunnelFrame): void {
    if (frame.type === 'ack') return this.#onAcknowledged(frame.count);
    if (frame.type === 'move' || this.#hasReceivedEnd || this.peer === undefined) return this.close();
    this.#unacknowledgedBytes += encodedMessageBytes(frame);
    if (this.#unacknowledgedBytes >= ACK_BYTES) {
      this.relayed.send(tunnelFrame('ack', this.#unacknowledgedBytes));
      this.#unacknowledgedBytes = 0;
    }
    if (frame.type === 'data') return this.#onPiece(frame);
    this.#hasReceivedEnd = true;
    this.#releaseRelays();
    for (const message of this.#early.splice(0)) this.#onDirectMessage(message, 0, message.length);
  }

  #onAcknowledged(bytes: number): void {
    this.progress += 1;
    this.#inFlightBytes -= bytes;
    this.#sendWaiting(TUNNEL_WINDOW_BYTES);
    this.#releaseRelays();
    if (!this.#owesDrained || this.#waitingBytes > this.#options.limits.highWaterBytes / 2) return;
    this.#owesDrained = false;
    this.handler?.drained();
  }

  #onPiece({ body, count }: TunnelFrame): void {
    if (this.#partial === undefined && count === 0) return this.handler?.received(body, 0, body.length);
    const remainingBytes = body.length + count;
    const isValid =
      this.#partial === undefined
        ? remainingBytes <= this.#options.limits.messageBytes
        : remainingBytes === this.#missingBytes;
    if (!isValid) return this.close();
    const message = (this.#partial ??= new Uint8Array(remainingBytes));
    message.set(body, message.length - remainingBytes);
    this.#missingBytes = count;
    this.progress += 1;
    if (count > 0) return;
    this.#partial = undefined;
    this.handler?.received(message, 0, message.length);
  }

  #onDirectMessage(bytes: Uint8Array, start: number, end: number): void {
    if (this.#state !== 'open') return;
    if (this.#hasReceivedEnd) return this.handler?.received(bytes, start, end);
    this.#earlyBytes += end - start;
    if (this.#earlyBytes > this.#options.limits.queueBytes) return this.close();
    this.#early.push(new Uint8Array(bytes.subarray(start, end)));
  }

  /** Closes the relayed carrier once both directions have ended on it. */
  #releaseRelays(): void {
    if (this.#direct !== undefined && this.#hasReceivedEnd && this.#waiting.length === 0) this.relayed.close();
  }

  #end(reason: CloseReason): void {
    if (this.#state === 'ended') return;
    const reported = this.#state === 'closing' ? 'closed' : reason;
    this.#state = 'ended';
    [this.#waiting, this.#waitingBytes, this.#early, this.#partial] = [[], 0, [], undefined];
    this.relayed.close();
    this.#direct?.close();
    this.#options.onEnded();
    this.handler?.closed(reported);
  }
}
