/** PUBLISH and SPUBLISH. They only fill the session's outbox, which explains when a message is sent. */
import { MAX_CHANNEL_BYTES, type Message, MESSAGE_OVERHEAD_BYTES } from '@torc/node/pubsub/message';
import { argLength } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import type { CommandTableRow } from '../table/row.ts';

const publish: CommandTableRow = {
  name: 'publish',
  flags: ['pubsub', 'loading', 'stale', 'fast'],
  since: '2.0.0',
  summary: 'Sends a message to the subscribers of a channel on all nodes, and returns their number.',
  complexity: 'O(N+M)',
  syntax: 'channel message',
  channels: { kind: 'channel', last: 1 },
  publishes: true,
  run: (call) => send(call, 'channel'),
};

const spublish: CommandTableRow = {
  ...publish,
  name: 'spublish',
  since: '7.0.0',
  summary: 'Sends a message to the subscribers of a shard channel on all nodes, and returns their number.',
  complexity: 'O(N)',
  syntax: 'shardchannel message',
  channels: { kind: 'shard', last: 1 },
  run: (call) => send(call, 'shard'),
};

function send(call: Call, kind: Message['kind']): void {
  const { node, reply, session } = call;
  // On a ring, a queued PUBLISH runs after the commit, and must not fail then. `TransactionPlan` checks the total.
  const isNested = call.transaction !== undefined || session.isScript;
  requirePublishable(call, isNested ? session.outbox.messageBytes : 0);
  const message = { kind, channel: call.copy(1), payload: call.copy(2) };
  session.outbox.publish(message);
  reply.integer(node.broker.subscriptions.receivers(message));
}

/** Returns the size of the call's message. Throws if it cannot be sent after `earlierBytes` of other messages. */
export function requirePublishable(call: Call, earlierBytes: number): number {
  const { args } = call;
  if (argLength(args, 1) > MAX_CHANNEL_BYTES) {
    throw new TorcLimitError(`ERR a channel name may have at most ${MAX_CHANNEL_BYTES} bytes`);
  }
  const sizeBytes = argLength(args, 1) + argLength(args, 2) + MESSAGE_OVERHEAD_BYTES;
  requireWithinPublishLimit(call, earlierBytes + sizeBytes);
  return sizeBytes;
}

export function requireWithinPublishLimit({ node }: Call, totalBytes: number): void {
  const maxBytes = node.limits.publishedBytes;
  if (totalBytes <= maxBytes) return;
  throw new TorcLimitError(`ERR one command or transaction may publish at most ${maxBytes} bytes: no message was sent`);
}

export const PUBLISH_COMMANDS: readonly CommandTableRow[] = [publish, spublish];
