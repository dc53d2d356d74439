/**
 * Publish and subscribe on one node (`docs/internals/pubsub.md`). The broker passes messages to the local subscribers
 * and, on a ring, to all other members.
 *
 * 1. Nothing is stored or retried, so a message reaches a subscription at most once.
 * 2. Messages reach every subscriber in the order of the calls to `publish` on this node.
 * 3. A keyspace event is published only after its write is committed, and never if the write may have been rolled back.
 */
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { SubscriberCount } from './codec.ts';
import { PublishAfterCommitQueue } from './publish-after-commit-queue.ts';
import type { Message } from './message.ts';
import { Subscriptions, type SubscribedTopicFilter } from './subscriptions.ts';

/**
 * Limit on the keyspace events that wait for a commit, and on those of one command. Published in
 * `docs/reference/limits.md`.
 */
export const MAX_UNCOMMITTED_KEYSPACE_EVENT_BYTES: number = 64 * 1024 * 1024;

/** The broker's interface to the other members of a ring. */
export interface CrossNodePubSubBroker {
  send(message: Message): void;
  /** Collects the subscriber counts of the other reachable members. */
  ask(query: SubscribedTopicFilter): Promise<SubscriberCount[]>;
  /** Sends `Broker.eventClasses` to the reachable members, and resolves when they have it. */
  spreadEventClasses(): Promise<void>;
}

/** Totals since the node started. */
export interface BrokerMessageCounts {
  /** Messages that originated on this node, including keyspace events. */
  published: number;
  /** Messages passed to local subscribers, counted once for each subscription. */
  delivered: number;
  /** Messages not sent to a member that was unreachable or too slow, counted once for each such member. */
  droppedForPeers: number;
  /** Messages from other members that were dropped because they arrived faster than this node could deliver them. */
  droppedFromPeers: number;
  /** Keyspace events that were dropped because their write was not committed, or too many were waiting. */
  droppedEvents: number;
}

export class Broker {
  readonly subscriptions: Subscriptions = new Subscriptions();
  readonly counts: BrokerMessageCounts = {
    published: 0,
    delivered: 0,
    droppedForPeers: 0,
    droppedFromPeers: 0,
    droppedEvents: 0,
  };
  /** The setting `notify-keyspace-events`, as bit flags. 0 turns keyspace events off. */
  eventClasses: number;
  /**
   * Orders the changes of `eventClasses` within a ring: the wall-clock time of the last one, raised above any earlier
   * version. It is 0 as long as the node has the value that it started with.
   */
  eventClassesVersion = 0;
  /** Whether keyspace events go only to this node's subscribers, as in Redis Cluster. */
  keepsEventsLocal = false;
  /** Set when the node becomes a ring member. */
  ring: CrossNodePubSubBroker | undefined;
  readonly #events = new PublishAfterCommitQueue((message) => this.#publish(message, !this.keepsEventsLocal));
  readonly #skipsCommit: boolean;
  #committedBatch = 0;
  #isDeferring = false;
  #deferred: { readonly batch: number; readonly message: Message }[] = [];

  constructor(probe: TestInstrumentationProbe, eventClasses = 0) {
    this.eventClasses = eventClasses;
    this.#skipsCommit = probe.planted('event-leaves-before-commit');
  }

  /** Sends a message to its subscribers in the whole ring. The caller must first wait for any commit that it needs. */
  publish(message: Message): void {
    this.#publish(message, true);
  }

  /** Sends a message to the local subscribers only, and returns the number of matching subscriptions. */
  deliver(message: Message): number {
    const count = this.subscriptions.deliver(message);
    this.counts.delivered += count;
    return count;
  }

  /** Publishes a keyspace event once the commit log batch that holds its write is committed. */
  publishEvent(batch: number, message: Message): void {
    if (this.#isDeferring) this.#deferred.push({ batch, message });
    else this.publishExpiry(batch, message);
  }

  /**
   * Keeps the events of the next command until `endDeferral`. A leader deletes the expired values that a command has
   * found only after that command, but their events must come first.
   */
  deferEvents(): void {
    this.endDeferral(true);
    this.#isDeferring = true;
  }

  /** Publishes the deferred events, or drops them because their command will run again. */
  endDeferral(publishes: boolean): void {
    this.#isDeferring = false;
    if (this.#deferred.length === 0) return;
    const deferred = this.#deferred;
    this.#deferred = [];
    if (publishes) for (const { batch, message } of deferred) this.publishExpiry(batch, message);
  }

  /** Like `publishEvent`, but never deferred. */
  publishExpiry(batch: number, message: Message): void {
    if (this.#events.bytes >= MAX_UNCOMMITTED_KEYSPACE_EVENT_BYTES) this.counts.droppedEvents += 1;
    else this.#events.add(batch <= this.#committedBatch || this.#skipsCommit ? 0 : batch, message);
  }

  /** Changes `notify-keyspace-events` for the whole ring. Resolves when the reachable members have the new value. */
  async setEventClasses(classes: number, wallMs: number): Promise<void> {
    this.eventClasses = classes;
    this.eventClassesVersion = Math.max(this.eventClassesVersion + 1, Math.floor(wallMs));
    await this.ring?.spreadEventClasses();
  }

  /** Call when all batches up to `batch` are committed. */
  committed(batch: number): void {
    this.#committedBatch = batch;
    if (this.#events.bytes > 0) this.#events.committed(batch);
  }

  /** Call when the batches after `above` were rolled back, or may be. */
  abandoned(above: number): void {
    this.counts.droppedEvents += this.#events.dropAbove(above);
  }

  #publish(message: Message, isForRing: boolean): void {
    this.counts.published += 1;
    this.deliver(message);
    if (isForRing) this.ring?.send(message);
  }
}
