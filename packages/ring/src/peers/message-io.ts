/** Encodes messages onto a peer connection. A large message first causes a stall warning. */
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
import type { Link } from './outgoing-links.ts';

/** The encoding buffer for ordinary messages. It can be reused at once, because sending copies. */
const OUT = new Uint8Array(512 * 1024);

/**
 * The part of the send buffer that holds the body of a replication (`lead`) message. Encoding a body directly here,
 * just before sending, saves a copy.
 */
export const REPLICATION_SEND_BUFFER: Uint8Array = OUT.subarray(REPLICATION_BODY_OFFSET);

/** Smaller pieces of work do not count towards a stall warning, so that ordinary commands need no bookkeeping. */
export const MIN_ANNOUNCED_BYTES = 4096;

/** A connection with this much queued is backed up. It takes 2 ms to send at 1 Gbit/s, and 130 ms at 2 MB/s. */
export const BACKLOG_BYTES: number = 256 * 1024;

export interface StallWarnings {
  announce(bytes: number): void;
}

export class MessageIo {
  /** The bytes that this node has sent to its peers, and received from them. */
  trafficBytes = 0;
  readonly #stallWarnings: StallWarnings;
  readonly #onBacklog: (link: Link) => void;

  /** `onBacklog` is called before a link's message is queued, if the connection is backed up with it. */
  constructor(stallWarnings: StallWarnings, onBacklog: (link: Link) => void) {
    this.#onBacklog = onBacklog;
    this.#stallWarnings = stallWarnings;
  }

  /**
   * Returns false if the message was not sent. With `isHeld`, it may stay queued until the next one. The connection may
   * retain a body from `largeBuffers` (`Connection.sendParts`). `link` is the link that sends, and absent for answers.
   */
  send(connection: Connection, message: PeerMessage, isHeld = false, link?: Link): boolean {
    const length = encodedMessageBytes(message);
    this.trafficBytes += length;
    if (link !== undefined) {
      link.unprobedBytes += length;
      if (connection.queuedBytes + length >= BACKLOG_BYTES) this.#onBacklog(link);
    }
    // Nothing else from this node arrives on the connection until a large message has been transmitted.
    if (length >= MIN_ANNOUNCED_BYTES) this.#stallWarnings.announce(length);
    try {
      if (length > OUT.length || (message.kind === 'lead' && message.moreParts !== undefined))
        return sendLarge(connection, message, length, isHeld) !== 'refused';
      return connection.send(OUT, 0, encodeMessageInto(message, OUT, 0), isHeld) !== 'refused';
    } catch (error) {
      // A `CodecError` means that the message exceeds a limit of the wire format. Report the message as not sent.
      if (!(error instanceof CodecError)) throw error;
      return false;
    }
  }
}

function sendLarge(connection: Connection, message: PeerMessage, length: number, isHeld: boolean): SendResult {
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
