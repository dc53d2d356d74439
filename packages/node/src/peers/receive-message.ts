/** A message as it comes from a peer, and the time that it tells. */
import { CodecError } from '@torc/base/errors';
import { cutCopy } from '@torc/base/slab';
import { decodeMessage } from '@torc/wire/peer/codec';
import type { PeerMessage } from '@torc/wire/peer/messages';
import type { StampSource } from '../time/stamp-source.ts';

/** Further ahead than this a peer's stamp is not adopted as time. */
export const SKEW_MS = 60_000;

/**
 * Decodes a copy, because requests outlive the call. A message about leaders stays in place, since its own codec copies
 * the parts that are kept, and so does a slice of tables, which its receiver copies. Bytes that are no message end the connection: `undefined`.
 */
export function receiveMessage(
  bytes: Uint8Array,
  start: number,
  end: number,
  stamps: StampSource,
): PeerMessage | undefined {
  try {
    let message = decodeMessage(bytes, start, end);
    if (message.kind !== 'lead' && message.kind !== 'put-slice')
      message = decodeMessage(cutCopy(bytes, start, end), 0, end - start);
    stamps.adopt(message.stamp, SKEW_MS);
    return message;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}
