/**
 * One end of a connection between nodes. It implements the handshake, framing, send queue, timeouts and shutdown on top
 * of any byte stream.
 *
 * 1. Only the handshake is sent before the connection is open. Receiving a message earlier is a protocol error.
 * 2. One write is in progress at a time. The messages of an event-loop turn are sent together at its end, unless the
 *    sender holds them back.
 * 3. The handler's `closed` callback is always called asynchronously. It is the last callback, and the only one that
 *    runs after `#end`.
 */
import { assert } from '@torc/base/assert';
import { totalBytesOf } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import {
  areIncompatible,
  type CloseReason,
  type Connection,
  type ConnectionHandler,
  type ConnectionKind,
  type PeerIdentity,
  type SendResult,
  type TransportLimits,
} from '@torc/base/ports/transport';
import { announcesProtocol } from '@torc/base/protocol';
import { decodeBye, encodeBye, type ByeReason } from '@torc/wire/frame/bye';
import {
  FRAME_KIND_BYE,
  HEADER_BYTES,
  FRAME_KIND_HELLO,
  FRAME_KIND_MESSAGE,
  FRAME_KIND_LIVENESS_PROBE,
  writeFrame,
  type FrameKind,
} from '@torc/wire/frame/frame';
import { FRAME_ERROR, FrameReader, NEED_MORE } from '@torc/wire/frame/frame-reader';
import { decodeHello, encodeHello, versionOfHello, WIRE_VERSION, type Hello } from '@torc/wire/frame/hello';
import type { ByteLink, LinkEndReason, LinkEvents } from './link.ts';
import { SendQueue } from './send-queue.ts';

/** An idle side sends a probe after this fraction of the silence timeout. */
const PROBE_SHARE = 1 / 4;

/** Time in each event-loop turn for the checksums of large outgoing frames. */
const SEAL_MS = 8;

const NO_BYTES = new Uint8Array(0);

/** Totals of all peer connections of a node. */
export class PeerTraffic {
  sentMessages = 0;
  receivedMessages = 0;
  socketWrites = 0;
}

/** The interface through which a connection uses its transport. */
export interface PeerConnectionContext {
  readonly limits: TransportLimits;
  readonly clock: Clock;
  readonly identity: PeerIdentity;
  readonly traffic: PeerTraffic;
  /** Accepts incoming connections. `undefined` if the node is not accepting any. */
  readonly accept: ((connection: Connection) => ConnectionHandler) | undefined;
  /** Whether a peer that has not authenticated may connect, in either direction. */
  admitsUnauthenticated(peer: PeerIdentity): boolean;
  /** Reports a rejected peer. `peer` is undefined if its hello has an unknown version and cannot be decoded. */
  refused(peer: PeerIdentity | undefined, why: ByeReason): void;
  /** Called when the connection has ended, just before its handler is notified. */
  forget(connection: PeerConnection): void;
}

/** The parameters of an outgoing connection. */
export interface DialOptions {
  readonly kind: ConnectionKind;
  readonly handler: ConnectionHandler;
  readonly node: string | undefined;
}

export class PeerConnection implements Connection, LinkEvents {
  readonly #owner: PeerConnectionContext;
  readonly #link: ByteLink;
  readonly #dialing: DialOptions | undefined;
  readonly #reader = new FrameReader();
  readonly #queue = new SendQueue();
  #handler: ConnectionHandler | undefined;
  #state: 'opening' | 'open' | 'closing' | 'ended' = 'opening';
  #kind: ConnectionKind;
  #peer: PeerIdentity | undefined;
  #incompatiblePeer: PeerIdentity | undefined;
  #isClosedHere = false;
  #isWriting = false;
  #isFlushSet = false;
  #owesDrained = false;
  /** Whether any bytes have been received. */
  #hasReceived = false;
  #isConnected = false;
  /** Whether bytes were received, or a write was completed, since the last `checkTimeouts`. */
  #hasJustReceived = false;
  #hasJustSent = false;
  /**
   * Monotonic times of the connection's start, the last receive and the last completed send. The last two are those of
   * the following `checkTimeouts`, so that a message needs no reading of the clock.
   */
  #beganMs: number;
  #lastReceiveMs: number;
  #lastSendMs: number;

  /** `dialing` is `undefined` for an incoming connection. */
  constructor(owner: PeerConnectionContext, link: ByteLink, dialing: DialOptions | undefined) {
    this.#owner = owner;
    this.#link = link;
    this.#dialing = dialing;
    this.#kind = dialing?.kind ?? 'urgent';
    this.#handler = dialing?.handler;
    this.#beganMs = owner.clock.monotonicMs();
    this.#lastReceiveMs = this.#beganMs;
    this.#lastSendMs = this.#beganMs;
    link.begin(this);
  }

  get kind(): ConnectionKind {
    return this.#kind;
  }

  get peer(): PeerIdentity | undefined {
    return this.#peer;
  }

  get queuedBytes(): number {
    return this.#queue.countedBytes;
  }

  get partialBytes(): number {
    return this.#reader.partialBytes;
  }

  get writesOncePerTurn(): boolean {
    return this.#link.writesOncePerTurn === true;
  }

  /** Whether this is an incoming connection that has not completed its handshake. */
  get isIncomingHandshake(): boolean {
    return this.#dialing === undefined && this.#state === 'opening';
  }

  send(bytes: Uint8Array, start: number, end: number, isHeld = false): SendResult {
    assert(
      Number.isInteger(start) && Number.isInteger(end) && start >= 0 && start <= end && end <= bytes.length,
      'connection.send: the range must lie inside the buffer',
    );
    if (!this.#admits(end - start)) return 'refused';
    this.#queue.push(FRAME_KIND_MESSAGE, bytes, start, end, true);
    return this.#onQueued(isHeld);
  }

  sendParts(parts: readonly Uint8Array[], isHeld = false): SendResult {
    if (!this.#admits(totalBytesOf(parts))) return 'refused';
    this.#queue.pushParts(FRAME_KIND_MESSAGE, parts);
    return this.#onQueued(isHeld && !this.#queue.hasUnsealed);
  }

  #admits(length: number): boolean {
    const { messageBytes, queueBytes } = this.#owner.limits;
    if (this.#state === 'closing' || this.#state === 'ended' || length > messageBytes) return false;
    if (this.#queue.countedBytes + HEADER_BYTES + length <= queueBytes) return true;
    this.#owesDrained = true;
    return false;
  }

  #onQueued(isHeld: boolean): SendResult {
    this.#owner.traffic.sentMessages += 1;
    if (!isHeld) this.#flushSoon();
    if (this.#queue.countedBytes < this.#owner.limits.highWaterBytes) return 'sent';
    this.#owesDrained = true;
    return 'slow';
  }

  push(): void {
    if (this.#state === 'open') this.#writeQueued();
  }

  close(): void {
    if (this.#isClosedHere) return;
    this.#isClosedHere = true;
    if (this.#state === 'opening') {
      this.#end('closed');
    } else if (this.#state === 'open') {
      this.#state = 'closing';
      this.#lastSendMs = this.#owner.clock.monotonicMs();
      this.#queue.push(FRAME_KIND_BYE, encodeBye('closed'), 0, 1, false);
      this.#flushSoon();
    }
  }

  /** Enforces the timeouts, and probes an idle peer. `lateMs` is how long this process was stalled. */
  checkTimeouts(nowMs: number, lateMs: number): void {
    // Time during which this process was stalled does not count against the peer.
    this.#lastReceiveMs += lateMs;
    this.#beganMs += lateMs;
    if (this.#hasJustReceived) this.#lastReceiveMs = nowMs;
    if (this.#hasJustSent) this.#lastSendMs = nowMs;
    this.#hasJustReceived = false;
    this.#hasJustSent = false;
    const { connectMs, silenceMs } = this.#owner.limits;
    if (this.#state === 'opening') {
      if (nowMs - this.#beganMs >= connectMs) this.#end('timed-out');
    } else if (this.#state === 'open') {
      if (nowMs - this.#lastReceiveMs >= silenceMs) this.#end('timed-out');
      else if (this.#queue.isEmpty && nowMs - this.#lastSendMs >= silenceMs * PROBE_SHARE) this.#probe();
    } else if (this.#state === 'closing' && nowMs - this.#lastSendMs >= connectMs) {
      // Do not wait indefinitely for a peer that has stopped reading.
      this.#end('closed');
    }
  }

  connected(): void {
    if (this.#state !== 'opening') return;
    this.#isConnected = true;
    this.#write(FRAME_KIND_HELLO, 0, encodeHello({ kind: this.#kind, identity: this.#owner.identity }));
  }

  data(bytes: Uint8Array, length: number = bytes.length): void {
    this.#hasJustReceived = true;
    this.#hasReceived = true;
    if (this.#state !== 'ended') this.#reader.feed(bytes, length);
    while (this.#state !== 'ended') {
      const progress = this.#reader.next();
      if (progress === NEED_MORE) return;
      if (progress === FRAME_ERROR) this.#end('reset');
      else this.#frame();
    }
  }

  ended(how: LinkEndReason): void {
    if (this.#state !== 'opening' || how === 'broken') {
      // A peer that closes the link without sending anything is not accepting connections.
      const isTurnedAway = this.#state === 'opening' && this.#isConnected && !this.#hasReceived;
      this.#end(isTurnedAway ? 'refused' : 'reset');
    } else {
      this.#end(how === 'refused' ? 'refused' : 'timed-out');
    }
  }

  #frame(): void {
    const { kind, bytes, start, end } = this.#reader;
    if (kind === FRAME_KIND_MESSAGE) {
      this.#owner.traffic.receivedMessages += 1;
      if (this.#state === 'open') this.#handler?.received(bytes, start, end);
    } else if (kind === FRAME_KIND_BYE) {
      const bye = decodeBye(bytes, start, end);
      // A member that has skipped a release must know why it has no peers, or it would report itself as ready.
      if (bye === 'unnumbered-release')
        this.#incompatiblePeer = { ...this.#owner.identity, node: this.#dialing?.node ?? '', features: [] };
      this.#end(reasonOf(bye));
    } else if (kind === FRAME_KIND_HELLO) {
      this.#onHello(bytes, start, end);
    }
  }

  /** Handles the other side's hello frame. */
  #onHello(bytes: Uint8Array, start: number, end: number): void {
    const version = versionOfHello(bytes, start, end);
    if (version !== undefined && version !== WIRE_VERSION) {
      this.#owner.refused(undefined, 'unknown-version');
      this.#reject('unknown-version');
      return;
    }
    let hello: Hello;
    try {
      hello = decodeHello(bytes, start, end);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#end('reset');
      return;
    }
    const fault = this.#faultOf(hello);
    if (fault === undefined) {
      this.#open(hello);
      return;
    }
    this.#owner.refused(hello.identity, fault);
    if (fault === 'incompatible') this.#rejectIncompatible(hello);
    else this.#reject(fault);
  }

  /**
   * A dialler that announces a protocol number gets this node's hello, from which it learns the release, and then
   * refuses too. An earlier release must not get it, because it would open the connection and count this node as up.
   */
  #rejectIncompatible({ kind, identity }: Hello): void {
    this.#incompatiblePeer = identity;
    if (this.#dialing !== undefined || !announcesProtocol(identity.features)) return this.#reject('incompatible');
    this.#write(FRAME_KIND_HELLO, 0, encodeHello({ kind, identity: this.#owner.identity }));
    this.#end('incompatible', () => this.#link.finish());
  }

  #faultOf({ identity }: Hello): ByeReason | undefined {
    const mine = this.#owner.identity;
    if (identity.clusterId !== mine.clusterId) return 'another-cluster';
    if (identity.node === mine.node) return 'same-name';
    if (identity.node !== (this.#link.authenticatedNode ?? identity.node)) return 'another-node';
    if (areIncompatible(identity, mine)) return 'incompatible';
    if (this.#link.authenticatedNode === undefined && !this.#owner.admitsUnauthenticated(identity)) return 'refused';
    if (this.#dialing === undefined) return this.#owner.accept === undefined ? 'refused' : undefined;
    return this.#dialing.node !== undefined && identity.node !== this.#dialing.node ? 'another-node' : undefined;
  }

  #open({ kind, identity }: Hello): void {
    const isDialer = this.#dialing !== undefined;
    if (isDialer && kind !== this.#kind) {
      this.#end('reset');
      return;
    }
    this.#kind = kind;
    this.#peer = identity;
    this.#state = 'open';
    this.#reader.allowMessages(this.#owner.limits.messageBytes);
    if (!isDialer) {
      this.#write(FRAME_KIND_HELLO, 0, encodeHello({ kind, identity: this.#owner.identity }));
      this.#handler = this.#owner.accept?.(this);
      if (this.#isClosedHere) return;
    }
    this.#flushSoon();
    this.#handler?.opened();
  }

  /** Sends the reason for the rejection, and closes the connection. */
  #reject(why: ByeReason): void {
    this.#write(FRAME_KIND_BYE, this.#dialing === undefined ? 0 : 1, encodeBye(why));
    this.#end(reasonOf(why), () => this.#link.finish());
  }

  #probe(): void {
    this.#queue.push(FRAME_KIND_LIVENESS_PROBE, NO_BYTES, 0, 0, false);
    this.#flushSoon();
  }

  /** Writes a handshake frame directly, bypassing the queue. */
  #write(kind: FrameKind, number: number, payload: Uint8Array): void {
    const frame = new Uint8Array(HEADER_BYTES + payload.length);
    writeFrame(frame, 0, kind, number, payload, 0, payload.length);
    this.#isWriting = true;
    this.#link.write([frame], this.#onWritten);
  }

  #flushSoon(): void {
    if (this.#isFlushSet || (this.#state !== 'open' && this.#state !== 'closing')) return;
    this.#isFlushSet = true;
    this.#owner.clock.onTurnEnd(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushSet = false;
    if (this.#queue.hasUnsealed) this.#sealLargeFrames();
    this.#writeQueued();
  };

  #sealLargeFrames(): void {
    const { clock } = this.#owner;
    const untilMs = clock.monotonicMs() + SEAL_MS;
    do this.#queue.sealStep();
    while (this.#queue.hasUnsealed && clock.monotonicMs() < untilMs);
    if (this.#queue.hasUnsealed) this.#flushSoon();
  }

  #writeQueued(): void {
    if (this.#isWriting || this.#state === 'ended' || !this.#queue.hasWritable) return;
    this.#owner.traffic.socketWrites += 1;
    // Try to write synchronously, unless a sender is waiting for the `drained` callback. This method may be running
    // inside that sender's call, and `drained` must not be called re-entrantly. The asynchronous write below avoids
    // that.
    if (!this.#owesDrained && this.#queue.sendNow(this.#link)) {
      this.#hasJustSent = true;
      return;
    }
    this.#isWriting = true;
    this.#link.write(this.#queue.take(), this.#onWritten);
  }

  readonly #onWritten = (): void => {
    this.#isWriting = false;
    if (this.#state !== 'open' && this.#state !== 'closing') return;
    this.#queue.sent();
    this.#hasJustSent = true;
    this.#writeQueued();
    if (!this.#owesDrained || this.#state !== 'open') return;
    if (this.#queue.countedBytes > this.#owner.limits.highWaterBytes / 2) return;
    this.#owesDrained = false;
    this.#handler?.drained();
  };

  #end(reason: CloseReason, closeLink: () => void = () => this.#link.destroy()): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#queue.clear();
    closeLink();
    this.#owner.clock.onTurnEnd(() => {
      this.#owner.forget(this);
      const heard = this.#isClosedHere ? 'closed' : reason;
      this.#isClosedHere = true;
      this.#handler?.closed(heard, this.#incompatiblePeer);
    });
  }
}

/** Maps the reason in a BYE frame to a close reason. */
function reasonOf(bye: ByeReason | undefined): CloseReason {
  switch (bye) {
    case 'closed':
    case 'refused':
    case 'incompatible':
      return bye;
    case 'unnumbered-release':
      return 'incompatible';
    case 'another-cluster':
    case 'same-name':
    case 'another-node':
    case 'unknown-version':
      return 'wrong-peer';
    case undefined:
      return 'reset';
  }
}
