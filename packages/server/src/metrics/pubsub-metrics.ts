/** Metrics of publish and subscribe. */
import { type Metric, defineMetrics } from './metric.ts';

export const PUBSUB_METRICS: readonly Metric[] = defineMetrics({
  torc_pubsub_subscribers: {
    help: 'Connections that have at least one subscription.',
    read: ({ info }) => info.node.broker.subscriptions.subscribers,
  },
  torc_pubsub_subscriptions: {
    help: 'Subscriptions of these connections to channels, shard channels and patterns.',
    read: ({ info }) => info.node.broker.subscriptions.size,
  },
  torc_pubsub_published_total: {
    help: 'Messages that originated on this node, including keyspace events.',
    read: ({ info }) => info.node.broker.counts.published,
  },
  torc_pubsub_delivered_total: {
    help: 'Messages queued for subscribers on this node, counted once for each matching subscription.',
    read: ({ info }) => info.node.broker.counts.delivered,
  },
  torc_pubsub_dropped_total: {
    help: 'Dropped messages. The reason "peer" counts a message once for each member that was unreachable or too slow. The reason "backlog" counts messages from other members that arrived faster than this node could deliver them. The reason "commit" counts keyspace events whose write was not confirmed, or that exceeded the limit on waiting events.',
    labels: ['reason'],
    read: ({ info }) => {
      const { droppedForPeers, droppedFromPeers, droppedEvents } = info.node.broker.counts;
      return { peer: droppedForPeers, backlog: droppedFromPeers, commit: droppedEvents };
    },
  },
  torc_pubsub_unread_bytes: {
    help: 'Memory of the messages that wait for slow subscribers.',
    read: ({ info }) => info.inboxes.bytes,
  },
  torc_pubsub_disconnected_total: {
    help: 'Subscribers that were disconnected because they read too slowly.',
    read: ({ info }) => info.inboxes.evictions,
  },
});
