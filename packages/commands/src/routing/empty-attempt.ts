/**
 * The result of an attempt of a blocking command that has found nothing. It is a RESP null, which the client
 * never sees. If the command has resolved its arguments, they follow in the encoding of a forwarded command.
 */
import { argsFromValues, type CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { decodeArgs, encodeForwardedCommand } from './wire-format.ts';

const [DASH, UNDERSCORE, STAR, DOLLAR] = [0x2d, 0x5f, 0x2a, 0x24];

/** Returns the length of the null with which a reply begins, or 0 if it is another reply. */
function nullBytes(reply: Uint8Array): number {
  if (reply[0] === UNDERSCORE) return 3;
  return (reply[0] === STAR || reply[0] === DOLLAR) && reply[1] === DASH ? 5 : 0;
}

export function isCommandStillBlockedReply(reply: Uint8Array): boolean {
  return nullBytes(reply) > 0;
}

/** Call in the turn in which an attempt has written its reply, at the start of the reply buffer. */
export function appendBlockingRetryArgs(call: Call, { blocking }: Command): void {
  const { reply } = call;
  if (blocking?.resolve === undefined || call.origin.isWoken || !isCommandStillBlockedReply(reply.bytes)) return;
  const words = call.node.withLoaded(() => blocking.resolve?.(call));
  if (words !== undefined) reply.raw(encodeForwardedCommand(argsFromValues(words), call.db, reply.protocol));
}

/** Returns the arguments that an empty attempt has resolved, if any. */
export function decodeBlockingRetryArgs(reply: Uint8Array): CommandArgs | undefined {
  const start = nullBytes(reply);
  return start === reply.length ? undefined : decodeArgs(reply.slice(start));
}
