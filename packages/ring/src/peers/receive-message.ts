/** Decodes messages from peers, and advances this node's hybrid logical clock to their timestamps. */
import { CodecError } from '@torc/base/errors';
import { LARGE_BUFFER_BYTES, largeBuffers } from '@torc/base/large-buffers';
import { copyToSlab } from '@torc/base/slab';
import { decodeMessage, peekMessageKind } from '@torc/wire/peer/codec';
import type { PeerMessage } from '@torc/wire/peer/messages';
import { type HybridTimestampSource, MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';

/**
 * Decodes a peer's message, or returns `undefined` if it is malformed. Most messages are decoded from a copy of
 * `bytes`, because a request is still in use after this call returns. Replication messages and SSTable data are decoded
 * without copying, because their handlers copy the parts that they keep. A large message keeps its buffer instead.
 */
export function receiveMessage(
  bytes: Uint8Array,
  start: number,
  end: number,
  stamps: HybridTimestampSource,
): PeerMessage | undefined {
  const kind = peekMessageKind(bytes, start);
  const isInPlace =
    kind === 'lead' || kind === 'put-slice' || (end - start > LARGE_BUFFER_BYTES && largeBuffers.removeFromPool(bytes));
  try {
    const message = isInPlace
      ? decodeMessage(bytes, start, end)
      : decodeMessage(copyToSlab(bytes, start, end), 0, end - start);
    stamps.adopt(message.stamp, MAX_CLOCK_SKEW_MS);
    return message;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}

/** Runs the decoder of a message body. Returns `undefined` if the body is malformed. */
export function tryDecode<T, Args extends unknown[]>(decode: (...args: Args) => T, ...args: Args): T | undefined {
  try {
    return decode(...args);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}
