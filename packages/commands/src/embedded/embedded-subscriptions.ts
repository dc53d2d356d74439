/** Subscribes an application that embeds a node to its broker, without a connection. */
import { latin1Text } from '@torc/base/bytes';
import type { Broker } from '@torc/node/pubsub/broker';
import { type DeliverCallback, Subscriber } from '@torc/node/pubsub/subscriptions';

/** Returns the function that ends the subscription, or the reason why it was refused. */
export function subscribeEmbedded(
  broker: Broker,
  kind: 'channel' | 'pattern',
  topics: readonly Uint8Array[],
  deliver: DeliverCallback,
): (() => void) | string {
  const { subscriptions } = broker;
  const names = topics.map((topic) => latin1Text(topic));
  const refusal = subscriptions.refusal(undefined, kind, names);
  if (refusal !== undefined) return refusal;
  const subscriber = new Subscriber(deliver);
  for (const name of names) subscriptions.add(subscriber, kind, name);
  return () => subscriptions.removeAll(subscriber);
}
