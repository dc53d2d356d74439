/**
 * SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and their opposites. Unlike other commands, they write one confirmation for each
 * channel or pattern instead of one reply.
 */
import { latin1Bytes } from '@torc/base/bytes';
import type { TopicKind } from '@torc/wire/peer/pubsub-messages';
import type { AdminCall, AdminCommandRow } from '../admin-server.ts';
import { argTexts } from '../../args.ts';

const FAMILIES = [
  { kind: 'channel', prefix: '', since: '2.0.0', argument: 'channel', topics: 'channels' },
  { kind: 'pattern', prefix: 'p', since: '2.0.0', argument: 'pattern', topics: 'channel patterns' },
  { kind: 'shard', prefix: 's', since: '7.0.0', argument: 'shardchannel', topics: 'shard channels' },
] as const;

export const SUBSCRIBE_COMMANDS: readonly AdminCommandRow[] = FAMILIES.flatMap(
  ({ kind, prefix, since, argument, topics }) => {
    const shared = {
      flags: ['pubsub', 'noscript', 'loading', 'stale'],
      since,
      // Messages may overtake replies that are pending at other nodes, but they must not overtake a confirmation.
      comesAfterAll: true,
      runsWhileSubscribed: true,
      needsConnection: true,
    } as const;
    return [
      {
        ...shared,
        name: `${prefix}subscribe`,
        summary: `Subscribes the connection to ${topics}.`,
        complexity: 'O(N)',
        syntax: `${argument} ...`,
        channels: { kind, last: -1 },
        run: (call) => subscribe(call, kind, `${prefix}subscribe`),
      },
      {
        ...shared,
        name: `${prefix}unsubscribe`,
        summary: `Unsubscribes the connection from the given ${topics}, or from all.`,
        complexity: kind === 'pattern' ? 'O(N+M)' : 'O(N)',
        syntax: `[${argument} ...]`,
        channels: { kind, last: -1, isExempt: true },
        run: (call) => unsubscribe(call, kind, `${prefix}unsubscribe`),
      },
    ];
  },
);

function subscribe(call: AdminCall, kind: TopicKind, word: string): void {
  const { node, reply, server, session } = call;
  const { subscriptions } = node.broker;
  const names = argTexts(call.args, 1);
  const refusal = subscriptions.refusal(session.subscriber, kind, names);
  if (refusal !== undefined) return reply.error(`ERR ${refusal}`);
  const subscriber = (session.subscriber ??= server.newSubscriber(session.id));
  for (const name of names) {
    if (subscriber !== undefined) subscriptions.add(subscriber, kind, name);
    server.masterWatch.subscribed(session, kind, name);
    confirm(call, kind, word, name);
  }
}

function unsubscribe(call: AdminCall, kind: TopicKind, word: string): void {
  const { subscriber } = call.session;
  const names = call.args.count > 1 ? argTexts(call.args, 1) : [...(subscriber?.topics[kind] ?? [])];
  if (names.length === 0) return confirm(call, kind, word, undefined);
  for (const name of names) {
    if (subscriber !== undefined) call.node.broker.subscriptions.remove(subscriber, kind, name);
    confirm(call, kind, word, name);
  }
}

/** Writes a confirmation with the number of remaining subscriptions. Shard channels are counted separately. */
function confirm({ reply, session }: AdminCall, kind: TopicKind, word: string, name: string | undefined): void {
  const count = (of: TopicKind): number => session.subscriber?.topics[of].size ?? 0;
  const begin = reply.end;
  reply.push(3);
  reply.text(word);
  reply.value(name === undefined ? null : latin1Bytes(name));
  reply.integer(kind === 'shard' ? count('shard') : count('channel') + count('pattern'));
  if (session.replies !== 'on') (session.unsuppressed ??= []).push(reply.copyFrom(begin));
}
