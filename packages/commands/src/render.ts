/** Deferred replies: functions that write a reply once the earlier replies of its connection have been written. */
import type { ByteRange } from '@torc/base/byte-range';
import { CodecError } from '@torc/base/errors';
import type { RejectedOutcome } from '@torc/control/ring-api';
import { memoryBytesOf, type Message } from '@torc/node/pubsub/message';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { errorReplyOfException, ERROR_PREFIX_BY_REFUSAL_CODE } from './errors.ts';
import type { PubSubOutbox } from './pubsub/outbox.ts';

/** Writes one reply. */
export interface ReplyRenderer {
  (reply: ReplyBuffer): void;
  /**
   * The bytes of memory that this reply holds until it is written. Small replies omit it (see
   * `MEMORY_ACCOUNTING_MIN_REPLY_BYTES`).
   */
  heldBytes?: number;
  /** Whether the reply reports that the ring could not run the command. */
  hasFailed?: boolean;
}

/** A pending reply that is smaller than this is ignored when memory use is accounted. */
export const MEMORY_ACCOUNTING_MIN_REPLY_BYTES: number = 16 * 1024;

export function toReplyRenderer(reply: ByteRange | ReplyRenderer): ReplyRenderer {
  return typeof reply === 'function' ? reply : (into) => into.range(reply);
}

export function withReplyMemoryAccounting(bytes: number, render: ReplyRenderer): ReplyRenderer {
  if (bytes > MEMORY_ACCOUNTING_MIN_REPLY_BYTES) render.heldBytes = bytes;
  return render;
}

/** Attaches messages to a reply. They enter the outbox when the reply is written, and never if it is replaced. */
export function withPubSubMessages(
  reply: ByteRange | ReplyRenderer,
  outbox: PubSubOutbox,
  messages: readonly Message[],
): ReplyRenderer {
  const render = toReplyRenderer(reply);
  if (messages.length === 0) return render;
  const replyBytes = typeof reply === 'function' ? (reply.heldBytes ?? 0) : reply.length;
  const bytes = messages.reduce((sum, message) => sum + memoryBytesOf(message), replyBytes);
  return withReplyMemoryAccounting(bytes, (into) => {
    render(into);
    outbox.restore(messages);
  });
}

export const ERROR_PREFIX_BY_REJECTION_CODE: Readonly<Record<RejectedOutcome['code'], string>> = {
  ...ERROR_PREFIX_BY_REFUSAL_CODE,
  unavailable: 'UNAVAILABLE',
  'level-impossible': 'LEVEL',
  'timed-out': 'TIMEOUT',
  overloaded: 'OVERLOADED',
  'no-bucket': 'ERR',
  damaged: 'DAMAGED',
  'bad-cursor': 'ERR',
  'batch-too-large': 'ERR',
};

export function errorReplyOfRejection({ code, text }: Pick<RejectedOutcome, 'code' | 'text'>): string {
  return `${ERROR_PREFIX_BY_REJECTION_CODE[code]} ${text}`;
}

export function renderRejectedRequest(outcome: Pick<RejectedOutcome, 'code' | 'text'>): ReplyRenderer {
  const render = renderError(errorReplyOfRejection(outcome));
  render.hasFailed = true;
  return render;
}

export function renderError(text: string): ReplyRenderer {
  return (reply) => reply.error(text);
}

export const MALFORMED_PEER_REPLY = 'UNAVAILABLE another node sent a malformed reply';

/** Converts an exception to an error reply. An unexpected exception is rethrown. */
export function renderException(error: unknown): ReplyRenderer {
  if (error instanceof CodecError) return renderError(MALFORMED_PEER_REPLY);
  const text = errorReplyOfException(error);
  if (text === undefined) throw error;
  return (reply) => reply.error(text);
}
