/** A published message, and the size limits of messages and channel names. */

export interface Message {
  /** `shard` for SPUBLISH, whose channels are a separate namespace that patterns do not match. */
  readonly kind: 'channel' | 'shard';
  readonly channel: Uint8Array;
  readonly payload: Uint8Array;
}

/**
 * Maximum length of a channel name. It leaves room for the prefix that a keyspace notification puts before the longest
 * key. Published in `docs/reference/limits.md`.
 */
export const MAX_CHANNEL_BYTES: number = 65 * 1024;

/** The memory charged for a queued message in addition to its channel and payload. */
export const MESSAGE_OVERHEAD_BYTES = 256;

/** The approximate memory that a queued message holds. */
export function memoryBytesOf({ channel, payload }: Message): number {
  return channel.length + payload.length + MESSAGE_OVERHEAD_BYTES;
}
