/** The peer messages of publish and subscribe (`docs/internals/pubsub.md`). */
import type { Reply, Request, MessageHeader } from './envelope.ts';

/** The three namespaces of subscriptions: those of SUBSCRIBE, SSUBSCRIBE and PSUBSCRIBE. */
export const TOPIC_KINDS = ['channel', 'shard', 'pattern'] as const;
export type TopicKind = (typeof TOPIC_KINDS)[number];

/** Carries published messages, or changes of the sender's subscriber counts. */
export interface PublishMessage extends MessageHeader {
  readonly kind: 'publish';
  /** Chosen at random each time the sender starts: u32. */
  readonly bootId: number;
  /** Increases with each message within one start, so that the receiver can ignore a delayed one: u53. */
  readonly sequence: number;
  readonly body: Uint8Array;
}

/**
 * Requests the subscriber counts of the receiver's own clients. Without a filter, all topics of the kind are listed.
 */
export interface SubscriberCountsRequest extends Request {
  readonly kind: 'ask-subscribers';
  readonly of: TopicKind;
  /** Selects the topics that match this glob pattern. */
  readonly pattern?: Uint8Array;
  /** Selects the topics in this encoded list. */
  readonly names?: Uint8Array;
}

export interface SubscriberCountsReply extends Reply {
  readonly kind: 'subscribers';
  readonly body: Uint8Array;
}

/** Sends the setting `notify-keyspace-events`. The receiver adopts it if it is newer than its own. */
export interface SetKeyspaceEventsRequest extends Request {
  readonly kind: 'set-events';
  /** The enabled event classes, as bit flags: u32. */
  readonly classes: number;
  /** The wall-clock time of the change in ms, raised above that of any earlier change: u53. */
  readonly version: number;
}

export interface SetKeyspaceEventsReply extends Reply {
  readonly kind: 'events-set';
}

export type PubSubMessage =
  PublishMessage | SubscriberCountsRequest | SubscriberCountsReply | SetKeyspaceEventsRequest | SetKeyspaceEventsReply;
