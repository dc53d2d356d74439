/**
 * Connects a node's broker to those of the other members. `relay-sender.ts` sends messages and subscriber counts; this
 * file receives them, answers queries for PUBSUB, and keeps `notify-keyspace-events` the same on all members.
 *
 * 1. A peer's subscriber counts are valid as long as the connection on which they arrived.
 * 2. A batch that a later one has overtaken, on another connection, is ignored. Messages therefore keep their order.
 * 3. The setting with the highest version wins. It is kept in memory, and sent to every peer that connects.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { runInBackground } from '@torc/storage/background-errors';
import {
  type SubscriberCountsRequest,
  type PublishMessage,
  TOPIC_KINDS,
  type TopicKind,
} from '@torc/wire/peer/pubsub-messages';
import type { CrossNodePubSubBroker } from '@torc/node/pubsub/broker';
import { readMessagesAndSubscriberCounts, type SubscriberCount, writeSubscriberCount } from '@torc/node/pubsub/codec';
import type { Message } from '@torc/node/pubsub/message';
import type { SubscribedTopicFilter } from '@torc/node/pubsub/subscriptions';
import { type ReplyBody, type RequestBody, type PeerReply, refusalReply } from '../peers/peer-request.ts';
import { tryDecode } from '../peers/receive-message.ts';
import { IncomingPeerMessageQueue } from './incoming-peer-message-queue.ts';
import { type PubSubRelayDeps, RelaySender } from './relay-sender.ts';

/** How long PUBSUB and CONFIG SET wait for a peer. Published in `docs/reference/limits.md`. */
const REPLY_MS = 1000;

/** A query whose list of names is longer than this asks for all topics instead, so that it fits into a message. */
const MAX_NAMES_BYTES = 1024 * 1024;

/** The subscriber counts of one peer, by kind and name. */
type Counts = Record<TopicKind, Map<string, number>>;

export class CrossNodePubSubRelay implements CrossNodePubSubBroker {
  readonly #deps: PubSubRelayDeps;
  readonly #sender: RelaySender;
  readonly #incoming: IncomingPeerMessageQueue;
  readonly #reported = new Map<number, Counts>();
  readonly #lastBatches = new Map<number, Pick<PublishMessage, 'bootId' | 'sequence'>>();

  constructor(deps: PubSubRelayDeps) {
    const { broker, peers, ring } = deps;
    const { handlers } = peers;
    this.#deps = deps;
    this.#sender = new RelaySender(deps);
    this.#incoming = new IncomingPeerMessageQueue(deps.clock, broker);
    handlers.onMessage('publish', (from, batch) => this.#receive(from, batch));
    handlers.onRequest('ask-subscribers', (_from, request) => this.#answer(request));
    handlers.onRequest('set-events', (_from, { classes, version }) => this.#adopt(classes, version));
    handlers.on('reached', (peer) => this.#onReached(peer));
    handlers.on('publisher-left', (peer) => this.#forgetCounts(peer));
    ring.onChange(() => this.#forgetRemoved());
    broker.ring = this;
  }

  send(message: Message): void {
    this.#sender.send(message);
  }

  async ask({ kind, pattern, names }: SubscribedTopicFilter): Promise<SubscriberCount[]> {
    const listed = names && encodeCounts(names.map((name) => ({ kind, name, count: 0 })));
    const filter = {
      ...(pattern !== undefined && { pattern }),
      ...(listed !== undefined && listed.length <= MAX_NAMES_BYTES && { names: listed }),
    };
    const replies = await this.#askAll(this.#reachable(), { kind: 'ask-subscribers', of: kind, ...filter });
    return replies.flatMap((reply) => (reply.kind === 'subscribers' && decodeCounts(reply.body)) || []);
  }

  async spreadEventClasses(): Promise<void> {
    await this.#sendSetting(this.#reachable());
  }

  close(): void {
    this.#sender.close();
  }

  #receive(from: number, { bootId, sequence, body }: PublishMessage): boolean {
    const last = this.#lastBatches.get(from);
    const items =
      last?.bootId === bootId && sequence <= last.sequence
        ? undefined
        : tryDecode(() => readMessagesAndSubscriberCounts(body));
    if (items === undefined) return false;
    this.#lastBatches.set(from, { bootId, sequence });
    for (const count of items.counts) this.#report(from, count);
    for (const message of items.messages) this.#incoming.add(message);
    return true;
  }

  #report(peer: number, { kind, name, count }: SubscriberCount): void {
    const reported: Counts = this.#reported.get(peer) ?? { channel: new Map(), shard: new Map(), pattern: new Map() };
    const counts = reported[kind];
    this.#reported.set(peer, reported);
    this.#deps.broker.subscriptions.addRemote(kind, name, count - (counts.get(name) ?? 0));
    if (count === 0) counts.delete(name);
    else counts.set(name, count);
  }

  #forgetCounts(peer: number): void {
    for (const kind of TOPIC_KINDS) {
      for (const name of this.#reported.get(peer)?.[kind].keys() ?? []) this.#report(peer, { kind, name, count: 0 });
    }
    this.#reported.delete(peer);
  }

  #forgetRemoved(): void {
    const { others } = this.#deps.ring;
    for (const peer of this.#lastBatches.keys()) if (!others.includes(peer)) this.#lastBatches.delete(peer);
  }

  #answer({ of: kind, pattern, names }: SubscriberCountsRequest): ReplyBody {
    const listed = names && decodeCounts(names);
    if (names !== undefined && listed === undefined)
      return refusalReply('bad-message', 'the list of channels is malformed');
    const counts = this.#deps.broker.subscriptions.list({ kind, pattern, names: listed?.map(({ name }) => name) });
    return { kind: 'subscribers', body: encodeCounts(counts) };
  }

  #adopt(classes: number, version: number): ReplyBody {
    const { broker, clock } = this.#deps;
    const own = broker.eventClassesVersion;
    if (version > own || (version === own && classes > broker.eventClasses)) {
      broker.eventClassesVersion = version;
      broker.eventClasses = classes;
      // Pass the setting on, because its sender may have failed before it reached every member.
      void runInBackground(clock, this.#sendSetting(this.#reachable()));
    }
    return { kind: 'events-set' };
  }

  #onReached(peer: number): void {
    const { broker, clock } = this.#deps;
    if (broker.eventClassesVersion > 0) void runInBackground(clock, this.#sendSetting([peer]));
  }

  #sendSetting(to: readonly number[]): Promise<unknown> {
    const { eventClasses: classes, eventClassesVersion: version } = this.#deps.broker;
    return this.#askAll(to, { kind: 'set-events', classes, version });
  }

  #reachable(): number[] {
    const { peers, ring } = this.#deps;
    return ring.others.filter((peer) => peers.isConnected(peer) && !peers.isDown(peer));
  }

  /** Returns the replies that arrive in time. */
  async #askAll(to: readonly number[], ask: RequestBody): Promise<PeerReply[]> {
    const { clock, peers } = this.#deps;
    const deadlineMs = clock.monotonicMs() + REPLY_MS;
    const replies = await Promise.all(to.map((peer) => peers.ask(peer, ask, deadlineMs)));
    return replies.filter((reply) => typeof reply !== 'string');
  }
}

function encodeCounts(counts: readonly SubscriberCount[]): Uint8Array {
  const writer = new ByteWriter();
  for (const count of counts) writeSubscriberCount(writer, count);
  return writer.written;
}

/** Returns `undefined` if the list is malformed. */
function decodeCounts(bytes: Uint8Array): SubscriberCount[] | undefined {
  return tryDecode(() => readMessagesAndSubscriberCounts(bytes).counts);
}
