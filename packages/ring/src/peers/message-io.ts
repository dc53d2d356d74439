/** Encodes messages onto a peer connection, and decodes received ones. A large message first causes a stall warning. */
import { concatBytes } from '@torc/base/bytes';
import type { Connection, SendResult } from '@torc/base/ports/transport';
import { CodecError } from '@torc/base/errors';
import { largeBuffers } from '@torc/base/large-buffers';
import {
  encodeMessageInParts,
  encodeMessageInto,
  REPLICATION_BODY_OFFSET,
  encodedMessageBytes,
} from '@torc/wire/peer/codec';
import type { PeerMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import { receiveMessage } from './receive-message.ts';

/** The encoding buffer for ordinary messages. It can be reused at once, because sending copies. */
const OUT = new Uint8Array(512 * 1024);

/**
 * The part of the send buffer that holds the body of a replication (`lead`) message. Encoding a body directly here,
 * just before sending, saves a copy.
 */
export const REPLICATION_SEND_BUFFER: Uint8Array = OUT.subarray(REPLICATION_BODY_OFFSET);

interface StallWarnings {
  announce(bytes: number): void;
}

export class MessageIo {
  readonly #stamps: HybridTimestampSource;
  readonly #stallWarnings: StallWarnings;
  /** The connections with messages queued since `cork`, which `uncork` writes out. */
  readonly #corked: Connection[] = [];
  #isCorked = false;

  constructor(stamps: HybridTimestampSource, stallWarnings: StallWarnings) {
    this.#stamps = stamps;
    this.#stallWarnings = stallWarnings;
  }

  /**
   * Returns false if the message was not sent. With `isHeld`, it may stay queued until the next one. The connection may
   * retain a body from `largeBuffers` (`Connection.sendParts`).
   */
  send(connection: Connection, message: PeerMessage, isHeld = false): boolean {
    const length = encodedMessageBytes(message);
    // Nothing else from this node arrives on the connection until a large message has been transmitted.
    this.#stallWarnings.announce(length);
    try {
      return encodeAndSend(connection, message, length, isHeld) !== 'refused';
    } catch (error) {
      // A `CodecError` means that the message exceeds a limit of the wire format. Report the message as not sent.
      if (!(error instanceof CodecError)) throw error;
      return false;
    }
  }

  /** Like `send`, but writes to the socket at once. */
  sendNow(connection: Connection | undefined, message: PeerMessage): boolean {
    if (connection === undefined) return false;
    const isSent = this.send(connection, message, true);
    if (this.#isCorked) this.#corked.push(connection);
    else connection.push?.();
    return isSent;
  }

  /** Until `uncork`, `sendNow` only queues its messages, so that each connection takes one write. */
  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    const corked = this.#corked;
    for (let connection = corked.shift(); connection !== undefined; connection = corked.shift()) connection.push?.();
  }

  /** Returns `undefined` if the message is malformed. */
  decode(bytes: Uint8Array, start: number, end: number): PeerMessage | undefined {
    this.#stallWarnings.announce(end - start);
    return receiveMessage(bytes, start, end, this.#stamps);
  }
}

function encodeAndSend(connection: Connection, message: PeerMessage, length: number, isHeld: boolean): SendResult {
  if (length <= OUT.length && (message.kind !== 'lead' || message.moreParts === undefined))
    return connection.send(OUT, 0, encodeMessageInto(message, OUT, 0), isHeld);
  if (message.kind === 'lead' || message.kind === 'run')
    return sendParts(connection, encodeMessageInParts(message), isHeld);
  const bytes = largeBuffers.take(length);
  encodeMessageInto(message, bytes, 0);
  const result = sendParts(connection, [bytes], isHeld);
  largeBuffers.give(bytes);
  return result;
}

function sendParts(connection: Connection, parts: readonly Uint8Array[], isHeld: boolean): SendResult {
  if (connection.sendParts !== undefined) return connection.sendParts(parts, isHeld);
  const whole = concatBytes(parts);
  return connection.send(whole, 0, whole.length, isHeld);
}
