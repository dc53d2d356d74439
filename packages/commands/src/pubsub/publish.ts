/** PUBLISH and SPUBLISH. They only fill the session's outbox, which explains when a message is sent. */
import { MAX_CHANNEL_BYTES, type Message } from '@torc/node/pubsub/message';
import type { Call } from '../call.ts';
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
  const { refusal, subscriptions } = node.broker;
  if (refusal !== undefined) return reply.error(`ERR ${refusal}`);
  const message = { kind, channel: call.copy(1), payload: call.copy(2) };
  if (message.channel.length > MAX_CHANNEL_BYTES) {
    return reply.error(`ERR a channel name may have at most ${MAX_CHANNEL_BYTES} bytes`);
  }
  session.outbox.publish(message);
  reply.integer(subscriptions.receivers(message));
}

export const PUBLISH_COMMANDS: readonly CommandTableRow[] = [publish, spublish];
