/** The reply to a forwarded command has to fit into one message between nodes (`docs/reference/limits.md`). */
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';

export const MAX_FORWARDED_REPLY_BYTES: number = 22 * 1024 * 1024;
export const REPLY_TOO_LONG: string = `the reply exceeds the limit of ${MAX_FORWARDED_REPLY_BYTES} bytes: request less data at once`;

/**
 * Call it before a command's writes are applied, so that a pop never removes elements that it cannot deliver. The reply
 * of a transaction or script is checked as a whole instead, after it has run.
 */
export function requireForwardedReplySizeLimit({ origin, reply, session, transaction }: Call): void {
  if (!origin.isForwarded || transaction !== undefined || session.isScript) return;
  if (reply.end + session.outbox.messageBytes > MAX_FORWARDED_REPLY_BYTES) {
    throw new CommandAborted(`ERR ${REPLY_TOO_LONG}`);
  }
}
