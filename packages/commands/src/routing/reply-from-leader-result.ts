/** Turns the outcome of a forwarded command into a RESP reply. */
import { asciiBytes } from '@torc/base/bytes';
import { operationIdText } from '@torc/base/hex';
import type { RequestOutcome } from '@torc/ring/request';
import { type CommandArgs, optionValueIndex } from '../args.ts';
import type { Command } from '../command.ts';
import type { PublishedMessage } from '../pubsub/outbox.ts';
import { errorReplyOfRejection } from '../render.ts';
import { leaderExecutionTimeUsOf, pubSubMessagesOf, replyBytesOfLeaderResult } from './wire-format.ts';

const LOST = 'UNKNOWN the command was applied exactly once, but its reply was lost in a failover';

/** Like `replyFromLeaderResult`, but reconstructs a reply that was lost in a failover, if the command allows it. */
export function leaderReplyOrRebuiltAfterFailover(
  command: Command,
  call: { readonly args: CommandArgs },
  outcome: RequestOutcome,
): Uint8Array {
  if (outcome.outcome === 'unknown') return encodeErrorReply(`UNKNOWN ${idOf(command, call.args)}${outcome.text}`);
  // The outcome `done` means that the new leader found the command in its request log. That log holds only commands
  // that changed data, so use the reply that this command always gives when it changes data.
  const known = outcome.outcome === 'done' ? command.replyIfChanged(call.args) : undefined;
  return known === undefined ? replyFromLeaderResult(outcome) : asciiBytes(known);
}

export function replyFromLeaderResult(outcome: RequestOutcome): Uint8Array {
  if (outcome.outcome === 'answered') return replyBytesOfLeaderResult(outcome.reply).view();
  if (outcome.outcome === 'done') return encodeErrorReply(LOST);
  if (outcome.outcome === 'unknown') return encodeErrorReply(`UNKNOWN ${outcome.text}`);
  return encodeErrorReply(errorReplyOfRejection(outcome));
}

/** The messages that the command published on its leader. They are lost if its reply is. */
export function messagesPublishedOnLeader(outcome: RequestOutcome): PublishedMessage[] {
  return outcome.outcome === 'answered' ? pubSubMessagesOf(outcome.reply) : [];
}

export function longestLeaderTimeUsOf(outcomes: readonly RequestOutcome[]): number {
  return outcomes.reduce(
    (max, one) => (one.outcome === 'answered' ? Math.max(max, leaderExecutionTimeUsOf(one.reply)) : max),
    0,
  );
}

export function encodeErrorReply(text: string): Uint8Array {
  return asciiBytes(`-${text.replaceAll(/[\r\n]/g, ' ')}\r\n`);
}

/** Formats the client's write ID for an UNKNOWN error, so that it can be passed to TORC.RESOLVE. */
function idOf({ optionsAt, writes }: Command, args: CommandArgs): string {
  const arg = writes && optionsAt !== undefined ? optionValueIndex(args, optionsAt, 'id') : undefined;
  return arg === undefined ? '' : `id=${operationIdText(args.bytes.subarray(args.starts[arg], args.ends[arg]))} `;
}
