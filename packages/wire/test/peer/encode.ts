/** Encodes a peer message into a new buffer. */
import { encodeMessageInto, encodedMessageBytes } from '@torc/wire/peer/codec';
import type { PeerMessage } from '@torc/wire/peer/messages';

export function encodeMessage(message: PeerMessage): Uint8Array {
  const bytes = new Uint8Array(encodedMessageBytes(message));
  encodeMessageInto(message, bytes, 0);
  return bytes;
}
