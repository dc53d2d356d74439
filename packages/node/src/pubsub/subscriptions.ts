/**
 * The subscriptions of this node's clients, and the subscriber counts that other nodes have reported. A *topic* is a
 * channel, a shard channel or a pattern. Names are byte strings (latin1).
 *
 * 1. A topic is in the table exactly while it has a local subscriber or a reported count above 0.
 * 2. A subscriber's `topics` and the topics' `subscribers` always describe the same subscriptions.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { Glob } from '@torc/base/glob';
import { TOPIC_KINDS, type TopicKind } from '@torc/wire/peer/pubsub-messages';
import type { SubscriberCount } from './codec.ts';
import { MAX_CHANNEL_BYTES, type Message } from './message.ts';

/** Limits on the subscriptions of one node. Published in `docs/reference/limits.md`. */
const MAX_SUBSCRIPTIONS = 262_144;
const MAX_NAME_BYTES = 16 * 1024 * 1024;
/** Patterns have lower limits, because every message is compared with every pattern. */
const MAX_PATTERNS = 16_384;
const MAX_PATTERN_BYTES = 1024;

/**
 * A subscriber is disconnected above `hardBytes` of unread messages, or above `softBytes` for `softMs`, as in Redis.
 */
export const SUBSCRIBER_LIMITS: { readonly hardBytes: number; readonly softBytes: number; readonly softMs: number } = {
  hardBytes: 32 * 1024 * 1024,
  softBytes: 8 * 1024 * 1024,
  softMs: 60_000,
};

/** Receives a message, and the pattern that matched, if any. It must not subscribe or run commands. */
export type DeliverCallback = (message: Message, pattern: Uint8Array | undefined) => void;

export class Subscriber {
  /** The subscribed names of each kind, oldest first. Only `Subscriptions` changes them. */
  readonly topics: Readonly<Record<TopicKind, Set<string>>> = {
    channel: new Set(),
    shard: new Set(),
    pattern: new Set(),
  };
  readonly deliver: DeliverCallback;

  constructor(deliver: DeliverCallback) {
    this.deliver = deliver;
  }

  get isSubscribed(): boolean {
    const { channel, shard, pattern } = this.topics;
    return channel.size + shard.size + pattern.size > 0;
  }
}

/** Selects topics of one kind: those that match a pattern, those in a list, or all. */
export interface SubscribedTopicFilter {
  readonly kind: TopicKind;
  readonly pattern?: Uint8Array | undefined;
  readonly names?: readonly string[] | undefined;
}

interface Topic {
  readonly subscribers: Set<Subscriber>;
  /** The sum of the counts that other nodes have reported. */
  remote: number;
  readonly pattern: { readonly bytes: Uint8Array; readonly glob: Glob } | undefined;
}

export class Subscriptions {
  /** The number of topics of each kind that have a local subscriber. */
  readonly localTopics: Record<TopicKind, number> = { channel: 0, shard: 0, pattern: 0 };
  /** The number of local subscribers that have at least one subscription. */
  subscribers = 0;
  /** The number of local subscriptions. */
  size = 0;
  /** Called when a topic has gained or lost a local subscriber. */
  onChange: (kind: TopicKind, name: string) => void = () => {};
  readonly #topics: Record<TopicKind, Map<string, Topic>> = {
    channel: new Map(),
    shard: new Map(),
    pattern: new Map(),
  };
  #nameBytes = 0;

  /** Returns the reason why these subscriptions cannot all be added, or `undefined` if they can. */
  refusal(subscriber: Subscriber | undefined, kind: TopicKind, names: readonly string[]): string | undefined {
    const [what, maxBytes] = kind === 'pattern' ? ['pattern', MAX_PATTERN_BYTES] : ['channel name', MAX_CHANNEL_BYTES];
    if (names.some(({ length }) => length > maxBytes)) return `a ${what} may have at most ${maxBytes} bytes`;
    const added = [...new Set(names)].filter((name) => subscriber?.topics[kind].has(name) !== true);
    const nameBytes = added.reduce((sum, { length }) => sum + length, this.#nameBytes);
    if (this.size + added.length > MAX_SUBSCRIPTIONS || nameBytes > MAX_NAME_BYTES) {
      return `too many subscriptions: a node allows ${MAX_SUBSCRIPTIONS}, with ${MAX_NAME_BYTES} bytes of names in total`;
    }
    if (kind !== 'pattern') return undefined;
    const patterns = this.localTopics.pattern + added.filter((name) => this.countOf(kind, name) === 0).length;
    return patterns > MAX_PATTERNS ? `too many patterns: a node allows ${MAX_PATTERNS} different ones` : undefined;
  }

  /** Adds a subscription, unless it exists. The caller must have checked `refusal`. */
  add(subscriber: Subscriber, kind: TopicKind, name: string): void {
    if (subscriber.topics[kind].has(name)) return;
    if (!subscriber.isSubscribed) this.subscribers += 1;
    subscriber.topics[kind].add(name);
    if (this.#topicOf(kind, name).subscribers.add(subscriber).size === 1) this.localTopics[kind] += 1;
    this.size += 1;
    this.#nameBytes += name.length;
    this.onChange(kind, name);
  }

  remove(subscriber: Subscriber, kind: TopicKind, name: string): void {
    if (!subscriber.topics[kind].delete(name)) return;
    if (!subscriber.isSubscribed) this.subscribers -= 1;
    const { subscribers, remote } = this.#topicOf(kind, name);
    subscribers.delete(subscriber);
    if (subscribers.size === 0) this.localTopics[kind] -= 1;
    if (subscribers.size + remote === 0) this.#topics[kind].delete(name);
    this.size -= 1;
    this.#nameBytes -= name.length;
    this.onChange(kind, name);
  }

  removeAll(subscriber: Subscriber): void {
    for (const kind of TOPIC_KINDS) for (const name of subscriber.topics[kind]) this.remove(subscriber, kind, name);
  }

  /** Adjusts the number of a topic's subscribers on other nodes. `change` may be negative. */
  addRemote(kind: TopicKind, name: string, change: number): void {
    const topic = this.#topicOf(kind, name);
    topic.remote += change;
    if (topic.subscribers.size + topic.remote === 0) this.#topics[kind].delete(name);
  }

  /** The number of a topic's local subscribers. */
  countOf(kind: TopicKind, name: string): number {
    return this.#topics[kind].get(name)?.subscribers.size ?? 0;
  }

  /** Lists the selected topics that have local subscribers, each once. */
  list({ kind, pattern, names }: SubscribedTopicFilter): SubscriberCount[] {
    const glob = pattern && new Glob(pattern);
    return [...(names === undefined ? this.#topics[kind].keys() : new Set(names))]
      .map((name) => ({ kind, name, count: this.countOf(kind, name) }))
      .filter(({ name, count }) => count > 0 && (glob?.matches(latin1Bytes(name), 0, name.length) ?? true));
  }

  /** The number of subscriptions in the whole ring that match a message, as far as this node knows. */
  receivers(message: Message): number {
    const { channel, kind } = message;
    const exact = this.#exact(message);
    let count = exact === undefined ? 0 : exact.subscribers.size + exact.remote;
    if (kind === 'shard' || this.#topics.pattern.size === 0) return count;
    for (const { subscribers, remote, pattern } of this.#topics.pattern.values()) {
      if (pattern?.glob.matches(channel, 0, channel.length) === true) count += subscribers.size + remote;
    }
    return count;
  }

  /** Passes a message to the local subscribers, once for each matching subscription. Returns how often it did. */
  deliver(message: Message): number {
    if (this.size === 0) return 0;
    const { channel, kind } = message;
    let count = deliverTo(this.#exact(message), message);
    if (kind === 'shard' || this.localTopics.pattern === 0) return count;
    for (const topic of this.#topics.pattern.values()) {
      if (topic.subscribers.size === 0) continue;
      if (topic.pattern?.glob.matches(channel, 0, channel.length) === true) count += deliverTo(topic, message);
    }
    return count;
  }

  #exact({ kind, channel }: Message): Topic | undefined {
    const topics = this.#topics[kind];
    return topics.size === 0 ? undefined : topics.get(latin1Text(channel));
  }

  #topicOf(kind: TopicKind, name: string): Topic {
    let topic = this.#topics[kind].get(name);
    if (topic === undefined) {
      const bytes = kind === 'pattern' ? latin1Bytes(name) : undefined;
      topic = { subscribers: new Set(), remote: 0, pattern: bytes && { bytes, glob: new Glob(bytes) } };
      this.#topics[kind].set(name, topic);
    }
    return topic;
  }
}

function deliverTo(topic: Topic | undefined, message: Message): number {
  if (topic === undefined) return 0;
  const pattern = topic.pattern?.bytes;
  const { size } = topic.subscribers;
  for (const subscriber of topic.subscribers) subscriber.deliver(message, pattern);
  return size;
}
