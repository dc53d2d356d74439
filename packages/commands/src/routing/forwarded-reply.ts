/** The reply to a forwarded command has to fit into one message between nodes (`docs/reference/limits.md`). */
import { ReplyTooLong } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';

/** Returns an error if the reply so far, with the published messages, is too large to send to the client's node. */
export function forwardedReplyExcess({ node, origin, reply, session }: Call): ReplyTooLong | undefined {
  // The replies to a script's own commands are not sent.
  if (!origin.isForwarded || session.isScript) return undefined;
  const maxBytes = node.limits.forwardedReplyBytes;
  return reply.end + session.outbox.messageBytes > maxBytes ? new ReplyTooLong(maxBytes) : undefined;
}

/** Call it before the writes are applied, so that a pop, for example, never removes elements that it cannot deliver. */
export function requireForwardedReplySizeLimit(call: Call): void {
  const excess = forwardedReplyExcess(call);
  if (excess !== undefined) throw excess;
}
